// The clients that have keys, and what each may do. Their files are in `.anel/clients` of the data folder.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/certificate.hpp"
#include "common/client_protocol.hpp"
#include "ring/keys/key_pair.hpp"

namespace anel {

struct KnownClient {
    std::string name;
    ClientRights rights;
};
struct ClientKeys {
    bool needed = false;                         ///< a client has a key, so no client is served without one
    std::map<std::string, KnownClient> clients;  ///< by their public keys
    /// The pair by which these clients know all nodes. None: keys are not needed, or it could not be read.
    std::optional<KeyPair> own;
    bool certain = true;   ///< false: a change may go unnoticed, so the keys must be read again soon
    bool complete = true;  ///< false: the system could not read all files, so an unknown key may be a good one
    std::string
        status_key{};  ///< the public half of the key with which anybody who reads the folder asks for the status

    /// Whose key this is; null: it is not let in at that port.
    [[nodiscard]] const KnownClient* at_client_port(const std::string& key) const;
    [[nodiscard]] const KnownClient* at_feed(const std::string& key) const;
};

/// The answer to a request that this key is not for. None: the request is allowed.
[[nodiscard]] std::optional<ClientReply> refusal_of_name(const KnownClient& client, BytesView request);

}  // namespace anel
