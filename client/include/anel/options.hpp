// The options of the client library.
#pragma once

#include <chrono>
#include <cstdint>
#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include <anel/outcome.hpp>
#include <anel/timing.hpp>

namespace anel::client {

/// The default timestamp of a message: microseconds since 1970.
[[nodiscard]] inline Timestamp timestamp_now() {
    return std::chrono::duration_cast<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch())
        .count();
}

/// What push() does when the window is full.
enum class WhenFull {
    block,   ///< it waits until the window has capacity
    refuse,  ///< it returns at once with `would_block`
};

/// Only `nodes` has to be set: Options{.nodes = {"127.0.0.1:5000"}}. The callbacks must not throw.
struct Options {
    std::vector<std::string> nodes;  ///< "host:port" each; tried in this order, beginning with `first_node`
    std::string client_id{};         ///< 1 to 64 bytes; empty: a random one
    /// The file that `anel key new` made for this client. With it, the client is accepted by rings that require keys,
    /// and its traffic is encrypted.
    std::optional<std::filesystem::path> key_file{};
    std::size_t first_node = 0;            ///< index in `nodes` of the node to try first
    std::uint32_t batch_messages = 256;    ///< most messages in one push frame, 1 to 65535
    std::size_t batch_bytes = 256 * 1024;  ///< largest push frame; a larger message gets a frame of its own
    /// The largest message. A larger one is refused at once. A node may allow less, or more if this is raised.
    std::size_t message_bytes = 1024 * 1024;
    std::size_t window_messages = 64 * 1024;     ///< most messages without an outcome, sent or not
    std::size_t window_bytes = 8 * 1024 * 1024;  ///< the same in bytes
    WhenFull when_full = WhenFull::block;        ///< what push() does when a window is full
    Timing timing{};                             ///< how long a node may be silent, and the times derived from it
    /// Called on the client's own thread with each run of messages whose outcome is known. This is the cheap way to
    /// track many messages.
    std::function<void(const Settled&)> on_settled{};
    /// Called once on the client's own thread if the ring has lost messages that it had acked to this client. Messages
    /// in flight are Unknown then, and later ones are sent as usual. Without this function the client prints a line on
    /// standard error. A Producer ends instead, and does not call it.
    std::function<void(const Lost&)> on_lost{};
    /// Called on the client's own thread, once in each outage, when no node has served it for five seconds. Without this
    /// function the client prints the line on standard error.
    std::function<void(const std::string&)> on_warning{};
    /// Under lasting load the client goes to the node that holds the token, where it is served faster, even if `nodes`
    /// does not name that one. With this it stays at its node for as long as that serves it.
    bool stay = false;
};

/// Reads a list of nodes as people write it: "host:port" or "[v6]:port", separated by commas. "host:5000..5004" stands
/// for five ports of one host, and "tcp://" may stand before a host. The error says what is wrong and what is allowed.
[[nodiscard]] Expected<std::vector<std::string>> parse_nodes(const std::string& text);

}  // namespace anel::client
