// A ledger's settings in force, as the status of a node and `anel settings --json` have them.
#pragma once

#include "ring/node/settings/ledger_settings.hpp"

namespace anel {

/// The keys are the names of the settings, and `summary`. A limit that is not set is 0.
template <class Json>
[[nodiscard]] Json settings_json(OutputFormat format, const OutputSettings& settings) {
    const auto rotation = settings.rotation_in_force();
    return {{"format", name_of(format)},
            {"output_bytes", rotation.bytes},
            {"output_seconds", rotation.seconds},
            {"output_seconds_min", rotation.seconds_min},
            {"retention_bytes", settings.retention.bytes},
            {"retention_days", settings.retention.days},
            {"compress", settings.compress == Compress::off ? "off" : "zstd"},
            {"summary", summary_of(format, settings)}};
}

}  // namespace anel
