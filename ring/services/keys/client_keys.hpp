// The clients that have keys, and what each may do. Their files are in `.anel/clients` of the data folder.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "common/certificate.hpp"
#include "common/client_protocol.hpp"
#include "ring/services/keys/key_pair.hpp"

namespace anel {

struct KnownClient {
    std::string name;
    ClientRights rights;
};
struct ClientKeys {
    bool needed = false;                         ///< a client has a key, so no client is served without one
    std::map<std::string, KnownClient> clients;  ///< by their public keys
    /// The key pair that identifies all nodes to these clients. None: keys are not needed, or it could not be read.
    std::optional<KeyPair> own;
    bool certain = true;   ///< false: a change may go unnoticed, so the keys must be read again soon
    bool complete = true;  ///< false: the system could not read all files, so an unknown key may be a good one
    /// The public halves of the keys with which anybody who reads a node's folder asks for the status.
    std::set<std::string> status_keys{};
    /// On several machines: when these keys expire. The ring may have other keys by then, so no client is served.
    std::optional<std::chrono::steady_clock::time_point> until{};
    std::map<std::uint64_t, std::string> warnings{};  ///< on several machines: why a node serves nobody, by its id

    [[nodiscard]] bool are_stale() const { return until && std::chrono::steady_clock::now() >= *until; }
    /// Whose key this is; null: it is not let in at that port.
    [[nodiscard]] const KnownClient* at_client_port(const std::string& key) const;
    [[nodiscard]] const KnownClient* at_feed(const std::string& key) const;
};

/// The answer to a request that this key is not for. None: the request is allowed.
[[nodiscard]] std::optional<ClientReply> refusal_of_name(const KnownClient& client, BytesView request);

inline constexpr const char* keys_are_stale = "this node cannot learn from the servers which clients have keys now";
/// The answer to a request while the keys are stale. None: it only asks for the status.
[[nodiscard]] std::optional<ClientReply> refusal_while_stale(BytesView request);

}  // namespace anel
