// The clients that have keys, and what each may say. Their files are in `.anel/clients` of the data folder.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "common/certificate.hpp"
#include "common/client_protocol.hpp"
#include "ring/transport/address.hpp"
#include "ring/transport/key_pair.hpp"

namespace anel {

struct KnownClient {
    std::string name;
    ClientRights rights;
};
struct ClientKeys {
    bool needed = false;                         ///< somebody has a key, so nobody is served without one
    std::map<std::string, KnownClient> clients;  ///< by their public keys
    /// The pair by which these clients know all nodes. None: keys are not needed, or it could not be read.
    std::optional<KeyPair> own;
    bool certain = true;  ///< false: nobody tells when this changes, so one has to look again
};

/// The answer to a client without a key, where keys are needed. None: everybody may ask that, for example whether this
/// node is healthy.
[[nodiscard]] std::optional<ClientReply> refusal_without_key(BytesView request);
/// The answer to a client with this key that speaks for another one. None: it may say that.
[[nodiscard]] std::optional<ClientReply> refusal_of_name(const KnownClient& client, BytesView request);

}  // namespace anel
