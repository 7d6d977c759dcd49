// The key that a client uses to encrypt its connections (docs/reference/protocol.md, section 1.3).
#pragma once

#include <filesystem>
#include <string>

#include "client/src/checks.hpp"

namespace anel::client {

struct Key {
    std::string public_key;
    std::string secret_key;
    std::string server_key;   ///< the public key shared by all nodes in the ring
    std::string id_template;  ///< an allowed client id, or a prefix pattern such as "alice/*"
};

/// Reads a key file created by `anel key new`.
/// Fails with `bad_configuration` if the file is unreadable or invalid, or libzmq was built without CURVE.
Result<Key> read_key(const std::filesystem::path& file);

/// Returns a client id that this key is allowed to use. If the key allows a prefix, the id gets a random suffix that
/// makes it unique.
[[nodiscard]] std::string fresh_client_id(const Key& key);

}  // namespace anel::client
