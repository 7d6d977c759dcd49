// The rule for a port that accepts messages without knowing their sender: a gateway without tokens, or a PULL port.
#pragma once

#include <format>
#include <string>

#include "anel/options.hpp"
#include "common/base/result.hpp"
#include "common/os/address.hpp"
#include "common/os/keyless_access.hpp"
#include "programs/anel/support/chosen_ring.hpp"

namespace anel::command {

/// Fails with `bad_configuration` if the port would let somebody write who cannot write to the ring directly.
/// @param bind  a numeric host, `*` or `localhost`
inline Result<void> check_lends_nothing(const std::string& bind, const std::string& key_file, const char* hint) {
    if (listens_on_network(bind)) {
        return failure(ErrorCode::bad_configuration,
                       std::format("a port on {} would let anybody on the network write", bind), hint);
    }
    if (key_file.empty()) return {};
    return failure(ErrorCode::bad_configuration,
                   std::format("other users of this machine could write with the key {}", key_file), hint);
}

/// Returns the ring's own rule for such a port. The folder may become visible only once the nodes have started.
[[nodiscard]] inline FindStranger rule_of_ring(const client::Options& ring) {
    return [ring, folder = find_folder(ring)](int connection) mutable {
        if (folder.empty()) folder = find_folder(ring);
        return find_stranger(connection, folder);
    };
}

/// Explains a refusal by that rule.
/// @param other_cures  options of the command that also let the peer in
[[nodiscard]] inline std::string stranger_text(const Stranger& stranger, std::string_view other_cures) {
    const auto who = stranger.user ? std::format("user {}", *stranger.user) : "a peer";
    return std::format(
        "{} was refused, because this port serves only root, its own user, and local users who may read the ring's "
        "output.txt: add the user to that file's group and let this command see the folder (ANEL_DATA), or start it "
        "with {}{}{}",
        who, other_cures, stranger.error.empty() ? "" : "; ", stranger.error);
}

}  // namespace anel::command
