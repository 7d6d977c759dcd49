// Formats a ledger's effective settings for the node status and `anel settings --json`.
#pragma once

#include "programs/shared/settings/ledger_settings.hpp"

namespace anel {

/// The result has one key per setting, plus `summary`. Unset limits are reported as 0.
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
