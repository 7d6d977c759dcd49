// CRC32C (Castagnoli), the checksum of everything the ledger writes. RFC 3720 has its polynomial and test vectors.
#pragma once

#include <cstdint>

#include "common/base/blob.hpp"

namespace anel {

/// Extends the checksum `before` (initially 0) with `bytes`.
[[nodiscard]] std::uint32_t crc32c(BytesView bytes, std::uint32_t before = 0);

}  // namespace anel
