// The texts that a node reads from servers of NATS. Pure: no function here needs a connection, and none throws.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "ring/core/node_register.hpp"
#include "ring/services/replicated/engine.hpp"

namespace anel {

/// The description that is stored with a ledger's stream.
struct StreamDescription {
    LogStart start;
    OutputFormat format = OutputFormat::classic;
};
[[nodiscard]] std::string to_text(const StreamDescription& about);
/// None: the stream is not a ledger, or has another layout.
[[nodiscard]] std::optional<StreamDescription> parse_description(std::string_view text);

/// What a node tells the others, for example "lives 2 5d1c07a9e5b7f3a2 8f11c07a9e5b7f01 10.0.0.3:6000 10.0.0.3:5000
/// rq:rM... 4a550839ecf2e550 1.0.0 7": node 2, its number, its incarnation, where it is, its key, its ledger, its
/// release and its ring protocols. What it does not know while it starts is "-". A later release may add words.
struct Announcement {
    std::string what;  ///< "lives", "beats" or "leaves"
    NodeId id;
    std::uint64_t number = 0;
    Registration node;
    LedgerId ledger{};
};
[[nodiscard]] std::string to_text(const Announcement& announcement);
[[nodiscard]] std::optional<Announcement> parse_announcement(std::string_view text);

/// What JetStream answers to an append, or to a request to its API.
struct JetStreamAnswer {
    static constexpr std::uint64_t no_such_stream = 10059;
    nlohmann::json body;
    std::uint64_t error_code = 0;  ///< the servers' number for the error
    std::string error;             ///< their words; empty: it has worked

    /// Whether the error must be reported. Elections, lost races and things that are not there are no refusals.
    [[nodiscard]] bool is_refusal() const;
};
[[nodiscard]] JetStreamAnswer parse_answer(std::string_view text);

/// A line for people, with the servers' words.
[[nodiscard]] Error refusal_in(const JetStreamAnswer& answer);

/// The number in {"stream": ..., "seq": 7}; none: the entry was not taken.
[[nodiscard]] std::optional<std::uint64_t> position_of(const JetStreamAnswer& ack);

/// The answer to STREAM.INFO.
struct StreamFacts {
    struct Copy {
        std::string server;    ///< its name
        bool current = false;  ///< the leader has heard of it lately, and it has all entries
    };
    std::string description;
    std::uint64_t replicas = 0;  ///< how many copies it should have
    ReplicatedLog::Range range;
    bool has_leader = false;   ///< if not, the range may be old, and copies may be missing
    std::vector<Copy> copies;  ///< the leader's is first. None on a server that is not in a cluster
    /// Settings that make it drop entries sooner than the stream that Anel creates, such as "max_msgs = 1000".
    std::vector<std::string> lossy_settings;
};
/// None: the answer is an error.
[[nodiscard]] std::optional<StreamFacts> stream_facts_of(const JetStreamAnswer& info);

/// `bad_configuration`: the stream is not a ledger, or has another layout.
[[nodiscard]] Result<StreamDescription> description_of(const StreamFacts& stream, const EngineAddress& address);

/// The header with which an append names the position that it must follow. The servers store it with the entry.
inline constexpr auto expected_header = "Nats-Expected-Last-Sequence";
/// Whether an entry at this position was to be appended elsewhere. nats-server 2.10 replicates an append first, and
/// then each replica checks it; in 2.15 only the leader checks, before it replicates. So a new replica stores what an
/// old leader refuses.
/// @param expected  the value of that header; empty: the entry has none
[[nodiscard]] bool is_misplaced(std::uint64_t position, std::string_view expected);

/// The entry in the answer to STREAM.MSG.GET; none: the answer is an error.
[[nodiscard]] std::optional<ReplicatedLog::Entry> entry_of(const JetStreamAnswer& got);

/// How many more bytes the account may reserve for each copy of a stream, by the answer to INFO; none: any number.
[[nodiscard]] std::optional<std::uint64_t> free_space_of_account(const JetStreamAnswer& info, std::uint64_t replicas);

/// What a consumer says about an entry, in the subject for the reply.
struct Delivery {
    std::uint64_t position = 0;  ///< in the stream
    std::uint64_t number = 0;    ///< counts the deliveries of this consumer, from 1
};
[[nodiscard]] std::optional<Delivery> parse_delivery(std::string_view reply_to);

/// What a server's monitoring pages say.
struct ServerFacts {
    std::string name;
    std::string version;
    bool syncs_always = false;
    std::uint64_t free_bytes = 0;      ///< of its storage that no stream has reserved
    std::vector<std::string> cluster;  ///< where the servers of its cluster take clients, as host:port
};
/// Whether the page `/jsz` has the settings of JetStream. It has none while the server starts.
[[nodiscard]] bool has_jetstream(std::string_view jsz);
/// None: the pages do not say, or are not those of a NATS server. `/varz` has the settings of JetStream, too, but if it
/// was first asked for while the server started, it lacks them for good (seen with nats-server 2.15.1).
[[nodiscard]] std::optional<ServerFacts> parse_server_facts(std::string_view varz, std::string_view jsz);

}  // namespace anel
