// The rule for every port that has neither keys nor tokens: it serves those who may read the ring's output.txt.
#pragma once

#include <sys/types.h>

#include <filesystem>
#include <functional>
#include <optional>
#include <string>

namespace anel {

/// A peer that is not served.
struct Stranger {
    std::optional<uid_t> user{};  ///< unknown if the peer is not local, or has closed its socket
    std::string error{};          ///< why the kernel could not be asked
};
/// Looks at a connection that was just accepted. Returns nullopt if it is to be served.
using FindStranger = std::function<std::optional<Stranger>(int connection)>;

/// Serves a local peer (see is_local_peer()) if it belongs to root, to this process's user, or to a user who may read
/// output.txt. The kernel names only the user, so groups come from the user database.
/// @param data_folder  empty if it is not known
/// @param guest  one more user to serve
[[nodiscard]] std::optional<Stranger> find_stranger(int connection, const std::filesystem::path& data_folder,
                                                    std::optional<uid_t> guest = std::nullopt);

}  // namespace anel
