// Parses messages from NATS servers. These functions are pure and never throw.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/node_register.hpp"
#include "store/replication/engine.hpp"

namespace anel {

/// The description that is stored with a ledger's stream.
struct StreamDescription {
    LogStart start;
    OutputFormat format = OutputFormat::classic;
};
[[nodiscard]] std::string to_text(const StreamDescription& about);
/// Returns nullopt if the stream is not a ledger or has an unknown layout version.
[[nodiscard]] std::optional<StreamDescription> parse_description(std::string_view text);

/// A node's broadcast, for example "lives 2 5d1c07a9e5b7f3a2 8f11c07a9e5b7f01 10.0.0.3:6000 10.0.0.3:5001 rq:rM...
/// 4a550839ecf2e550 1.0.0 7 0". The fields after the first are the node's id, random number, incarnation, addresses, key,
/// ledger, release, ring protocols and question. Fields that are unknown during startup are "-". Later releases may add fields.
struct Announcement {
    std::string what;  ///< "lives", "beats", "leaves", or "asks" and "answers" about who has `id`
    NodeId id;
    std::uint64_t number = 0;
    Registration node;
    LedgerId ledger{};
    std::uint64_t question = 0;  ///< a random number that an answer repeats; otherwise 0
};
[[nodiscard]] std::string to_text(const Announcement& announcement);
[[nodiscard]] std::optional<Announcement> parse_announcement(std::string_view text);

/// JetStream's response to an append or an API request.
struct JetStreamAnswer {
    static constexpr std::uint64_t no_such_entry = 10037;
    static constexpr std::uint64_t no_such_stream = 10059;
    static constexpr std::uint64_t not_clustered = 10074;
    nlohmann::json body;
    std::uint64_t error_code = 0;  ///< the JetStream error code
    std::string error;             ///< the error message; empty on success

    /// Whether the error must be reported. Elections, lost races and "not found" errors are expected.
    [[nodiscard]] bool is_refusal() const;
};
[[nodiscard]] JetStreamAnswer parse_answer(std::string_view text);

/// Builds an error that quotes the server's message.
[[nodiscard]] Error refusal_in(const JetStreamAnswer& answer);

/// Returns the number in {"stream": ..., "seq": 7}, or nullopt if the append was rejected.
[[nodiscard]] std::optional<std::uint64_t> position_of(const JetStreamAnswer& ack);

/// A STREAM.INFO response.
struct StreamFacts {
    std::string description;
    ReplicatedLog::Range range;
    bool is_clustered = false;
    bool has_leader = false;  ///< if false, the range may be stale and the replica list incomplete
    LogReplicas copies;
    /// Settings that discard entries sooner than Anel's defaults, such as "max_msgs = 1000".
    std::vector<std::string> lossy_settings;
};
/// Returns nullopt for an error response.
[[nodiscard]] std::optional<StreamFacts> stream_facts_of(const JetStreamAnswer& info);
/// Returns nullopt for an error response, or if the stream has no leader.
[[nodiscard]] std::optional<LogReplicas> log_replicas_of(const JetStreamAnswer& info);

/// Fails with `bad_configuration` if the stream is not a ledger or has an unknown layout version.
Result<StreamDescription> description_of(const StreamFacts& stream, const EngineAddress& address);

/// The header that specifies which position an append must follow. The servers store it with the entry.
inline constexpr auto expected_header = "Nats-Expected-Last-Sequence";
/// Whether the entry was stored even though its expected-position condition was not met. In nats-server 2.10, each
/// replica checks the condition after replication. In 2.15, only the leader checks it, before replication. A 2.15
/// replica therefore stores entries that a 2.10 leader rejects.
/// @param expected  the value of `expected_header`, or empty if the entry has none
[[nodiscard]] bool is_misplaced(std::uint64_t position, std::string_view expected);

/// Extracts the entry from a STREAM.MSG.GET response. Returns nullopt for an error response.
[[nodiscard]] std::optional<ReplicatedLog::Entry> entry_of(const JetStreamAnswer& got);

/// Parses an INFO response, and returns how many more bytes the account may store on each replica. Returns nullopt if
/// there is no limit.
[[nodiscard]] std::optional<std::uint64_t> free_space_of_account(const JetStreamAnswer& info, std::uint64_t replicas);

/// The metadata that a consumer encodes in an entry's reply subject.
struct Delivery {
    std::uint64_t position = 0;  ///< the position in the stream
    std::uint64_t number = 0;    ///< the consumer's delivery number, starting at 1
};
[[nodiscard]] std::optional<Delivery> parse_delivery(std::string_view reply_to);

/// Information from a server's monitoring pages.
struct ServerFacts {
    std::string name;
    std::string id;  ///< changes whenever the server restarts
    std::string version;
    bool syncs_always = false;
    std::uint64_t free_bytes = 0;  ///< storage that no stream has reserved
    bool is_clustered = false;
    std::vector<std::string> cluster;  ///< the client addresses (host:port) that the cluster advertises, if any
};
/// Returns a top-level string of a monitoring page, or an empty string if the page lacks it.
[[nodiscard]] std::string field_of_page(std::string_view page, const char* name);
/// Returns the port on which a server says in its greeting that it listens, or 0.
[[nodiscard]] std::uint16_t port_in_greeting(std::string_view greeting);
/// Returns nullopt if the pages are incomplete or are not from a NATS server. We need `/jsz` because `/varz`
/// permanently omits the JetStream settings if it is first requested during startup (seen with nats-server 2.15.1).
[[nodiscard]] std::optional<ServerFacts> parse_server_facts(std::string_view varz, std::string_view jsz);

}  // namespace anel
