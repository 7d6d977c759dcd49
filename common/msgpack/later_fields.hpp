// A later release may append fields to an answer and options to a hello, and this one has to pass over them
// (docs/PROTOCOL.md, section 1.5).
#pragma once

#include <cstdint>

#include "common/blob.hpp"

namespace anel {

/// Whether these bytes are exactly `count` whole msgpack values, of any types.
[[nodiscard]] bool are_whole_values(BytesView bytes, std::uint32_t count);

}  // namespace anel
