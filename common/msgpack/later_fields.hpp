// Forward compatibility: newer releases may append fields to a reply or options to a hello, which this release must
// skip (docs/PROTOCOL.md, section 1.5).
#pragma once

#include <cstdint>
#include <optional>

#include "common/blob.hpp"

namespace anel {

/// Returns what follows the first `count` msgpack values, or nullopt if they are malformed or incomplete.
[[nodiscard]] std::optional<BytesView> skip_values(BytesView bytes, std::uint32_t count);
/// Returns true if `bytes` contains exactly `count` complete msgpack values of any type.
[[nodiscard]] bool are_whole_values(BytesView bytes, std::uint32_t count);

}  // namespace anel
