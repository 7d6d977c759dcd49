// SHA-256, from OpenSSL.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <initializer_list>
#include <string>
#include <string_view>

namespace anel {

using Sha256 = std::array<unsigned char, 32>;

/// Hashes the concatenation of the parts.
[[nodiscard]] Sha256 sha256(std::initializer_list<std::string_view> parts);

/// Returns the 32 bytes of a hash as a string.
[[nodiscard]] inline std::string hash_bytes(const Sha256& hash) { return {hash.begin(), hash.end()}; }
/// Splits a hash into four numbers, for uses that need fewer than its 256 bits.
[[nodiscard]] inline auto hash_words(const Sha256& hash) { return std::bit_cast<std::array<std::uint64_t, 4>>(hash); }

}  // namespace anel
