// The name of the files with which `anel rotate` proves that it may write to a data folder.
#pragma once

#include <string_view>

namespace anel {

/// The public key follows in hexadecimal.
inline constexpr std::string_view one_time_key_prefix = ".anel-rotate.";

}  // namespace anel
