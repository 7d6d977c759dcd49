// The options of the client library.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <anel/outcome.hpp>
#include <anel/timing.hpp>

namespace anel::client {

class NodeDirectory;  ///< internal to the `anel` program

/// The default timestamp of a message: microseconds since 1970.
[[nodiscard]] inline Timestamp timestamp_now() {
    return std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch())
        .count();
}

/// What push() does when the window is full.
enum class WhenFull {
    block,   ///< wait until there is room in the window
    refuse,  ///< fail immediately with `would_block`
};

/// Only `nodes` is required, as in Options{.nodes = {"127.0.0.1:5001"}}. The callbacks must not throw.
struct Options {
    std::vector<std::string> nodes;  ///< "host:port" addresses, tried in order starting at `first_node`
    std::string client_id{};         ///< 1 to 64 bytes; a random id is generated if this is empty
    /// The client's key file, created by `anel key new`. Set this if the ring requires keys. The key authenticates the
    /// client and encrypts its traffic.
    std::optional<std::filesystem::path> key_file{};
    std::size_t first_node = 0;            ///< index in `nodes` of the node to try first
    std::uint32_t batch_messages = 256;    ///< maximum number of messages per batch, from 1 to 65535
    std::size_t batch_bytes = 256 * 1024;  ///< maximum batch size; a larger message is sent on its own
    /// The maximum message size in bytes. Larger messages are refused immediately. Nodes also enforce their own limit.
    std::size_t message_bytes = 1024 * 1024;
    std::size_t window_messages = 64 * 1024;     ///< maximum number of messages that are queued or in flight
    std::size_t window_bytes = 8 * 1024 * 1024;  ///< maximum total size of those messages
    WhenFull when_full = WhenFull::block;        ///< what push() does when either limit is reached
    Timing timing{};                             ///< timeouts and retry intervals
    /// Called on the client's thread for each range of messages whose outcome has become known. This is the most
    /// efficient way to track many messages.
    std::function<void(const Settled&)> on_settled{};
    /// Called once on the client's thread if the ring has lost messages that it had acked to this client. Messages in
    /// flight are reported as Unknown, and later ones are sent as usual. By default, the client prints a warning to
    /// standard error. A Producer does not call this function; it stops with an error instead.
    std::function<void(const Lost&)> on_lost{};
    /// Called on the client's thread, once per outage, when no node has been available for five seconds. By default,
    /// the warning is printed to standard error.
    std::function<void(const std::string&)> on_warning{};
    /// After a few messages, the client normally reconnects to the token holder for better performance, even if that
    /// node is not listed in `nodes`. Set this to stay with the current node for as long as it is available.
    bool stay = false;
    /// Declares that no later process will resume this session, so that a ring whose session table is full may evict it
    /// as soon as it is idle. The client then opens a new session. Implied by a generated id, and ignored by a Producer.
    bool ephemeral = false;
    /// A client normally claims its id with its first message, so that an unused client does not stop another process
    /// with that id. Set this to claim the id, and learn the ring's limits, immediately. Implied by a random id.
    bool claim_at_start = false;
    std::shared_ptr<const NodeDirectory> directory{};  ///< internal to the `anel` program; leave it empty
};

/// Parses a comma-separated list of "host:port" or "[v6]:port" addresses, each with an optional "tcp://" prefix. A port
/// range such as "host:5001..5005" expands to one address per port. Returns `cannot_start` if the list is invalid.
Expected<std::vector<std::string>> parse_nodes(const std::string& text);

}  // namespace anel::client
