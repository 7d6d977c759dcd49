// SHA-256, from OpenSSL.
#pragma once

#include <array>
#include <initializer_list>
#include <string_view>

namespace anel {

using Sha256 = std::array<unsigned char, 32>;

/// Hashes the concatenation of the parts.
[[nodiscard]] Sha256 sha256(std::initializer_list<std::string_view> parts);

}  // namespace anel
