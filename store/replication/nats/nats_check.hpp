// Checks that the NATS servers meet Anel's requirements. Nodes run these checks at startup and periodically, and so
// does `anel doctor`.
//
// A JetStream ack means "on disk on a majority of servers" only with `sync_interval: always`. Otherwise, a power loss
// on all machines can destroy the whole stream (seen with nats-server 2.15.1). Before version 2.14, replacing a disk
// could also lose acked messages (seen with 2.10.27).
#pragma once

#include <optional>
#include <string>

#include "store/replication/nats/known_servers.hpp"
#include "store/replication/nats/nats_connection.hpp"

namespace anel {

/// The problems found on the servers' monitoring pages. Each message is empty if its problem does not apply.
struct ServersVerdict {
    std::optional<Error> unsafe;   ///< a server that answers is too old or does not sync
    std::optional<Error> too_few;  ///< there are too few servers or replicas
    std::string unknown;           ///< lists the servers that answer, but whose settings could not be read
    bool none_reported = false;
    bool is_standalone = false;  ///< the server is not part of a cluster
    std::string no_space;        ///< there is not enough storage to create the stream

    /// Returns what keeps a node from starting.
    [[nodiscard]] const std::optional<Error>& refusal() const { return unsafe ? unsafe : too_few; }
    /// Returns why an ack might not mean "synced".
    [[nodiscard]] std::optional<Error> doubt() const {
        return unsafe || unknown.empty() ? unsafe : Error{ErrorCode::unreachable, unknown};
    }
};

/// Returns a warning if a cluster keeps fewer than three replicas of the stream. `unchecked` does not hide this one.
[[nodiscard]] std::optional<Error> replica_shortage(const EngineAddress& address, const StreamFacts& stream);

/// Checks the servers that host the stream's replicas, even if the address does not list them. A replica that is
/// down does not count.
/// @param stream  nullopt if the stream does not exist yet, in which case the listed servers are checked
[[nodiscard]] ServersVerdict assess_servers(KnownServers& servers, const EngineAddress& address,
                                            const std::optional<StreamFacts>& stream);

/// Finds out whether a node could fail over to each server in ANEL_LEDGER. Not thread-safe.
class ServerSurvey {
public:
    /// @param connection  must outlive this object
    ServerSurvey(NatsConnection& connection, EngineAddress address);
    /// Waits for each server's greeting, and asks about the key stream on the existing connection.
    [[nodiscard]] std::vector<ServerHealth> ask();
    /// Also checks the credentials. Do not poll with this: in a nearly full account, logins disconnect other programs.
    [[nodiscard]] std::vector<ServerHealth> log_in();

private:
    using Check = ServerHealth (ServerSurvey::*)(const std::string& server);
    [[nodiscard]] std::vector<ServerHealth> check_all(Check check);
    [[nodiscard]] ServerHealth check_greeting(const std::string& server);
    [[nodiscard]] ServerHealth check_login(const std::string& server);
    [[nodiscard]] std::optional<LogReplicas> ask_about_keys();
    [[nodiscard]] std::chrono::milliseconds timeout() const {
        return std::chrono::seconds{2} + connection_.extra_time();
    }

    NatsConnection& connection_;
    EngineAddress address_;
    NatsPages pages_;
    std::string key_info_subject_;
    std::string keys_hidden_;  ///< once this warning is set, we stop asking, because each refusal costs a reconnect
};

/// Returns a warning if the stream's settings can discard rounds that a node still needs. This does not prevent
/// startup.
[[nodiscard]] std::optional<Error> assess_stream(const EngineAddress& address, const StreamFacts& stream);

/// Fails with `bad_configuration` unless every server has the form host:port.
Result<void> check_hosts(const EngineAddress& address);

/// Fails with `bad_configuration` if any server that answers fails NatsLogin::refuses_strangers(), and not just the one
/// that this node would use first.
Result<void> check_logins_are_needed(const EngineAddress& address);

/// Checks that the connection is up, has the permissions that a node needs, and allows large enough messages. See
/// NatsConnection::wait_until_tried() for the errors.
Result<void> check_connection(NatsConnection& connection, const EngineAddress& address);

/// Returns the stream's state as reported by its leader, or nullopt if the stream does not exist. Fails with
/// `unreachable` if the servers give no definite answer.
Result<std::optional<StreamFacts>> ask_for_stream(NatsConnection& connection, const EngineAddress& address);

}  // namespace anel
