// The texts that a node reads from servers of NATS. Pure: no function here needs a connection, and none throws.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "ring/core/node_register.hpp"
#include "ring/replicated/engine.hpp"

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
/// rq:rM...": node 2, its number, its incarnation, where it is, and its key. The last three are "-" while it starts.
struct Announcement {
    std::string what;  ///< "lives", "beats" or "leaves"
    NodeId id;
    std::uint64_t number = 0;
    Registration node;
};
[[nodiscard]] std::string to_text(const Announcement& told);
[[nodiscard]] std::optional<Announcement> parse_announcement(std::string_view text);

/// The number in {"stream": ..., "seq": 7}; none: it is a refusal.
[[nodiscard]] std::optional<std::uint64_t> parse_stream_ack(std::string_view text);

/// What a server's monitoring page (`/varz`) says.
struct ServerFacts {
    std::string version;
    bool has_jetstream = false;
    bool syncs_always = false;
};
/// None: the page is not one of a NATS server.
[[nodiscard]] std::optional<ServerFacts> parse_server_facts(std::string_view text);

}  // namespace anel
