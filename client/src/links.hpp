// The sockets of a client or reader. This class only executes actions; the Dialer makes the decisions.
#pragma once

#include <zmq.hpp>

#include <chrono>
#include <future>
#include <map>
#include <optional>
#include <string>

#include "client/src/dealer.hpp"
#include "client/src/node_directory.hpp"
#include "client/src/session/events.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/instant.hpp"
#include "common/base/result.hpp"

namespace anel::client {

// Resolves each host name on a separate thread, because an unreachable name server can block for seconds.

/// Resolves the name again for each connection, because a recreated container keeps its name but gets a new address.
class Resolver {
public:
    /// Like resolve_host(), but returns nullopt instead of blocking; call again shortly. Each result is returned only
    /// once, so the next connection triggers a new lookup.
    [[nodiscard]] std::optional<Result<std::string>> resolve(const std::string& host);

private:
    struct Answer {
        Result<std::string> numeric_host;
        Instant arrived_at;
    };
    std::map<std::string, std::future<Answer>> lookups_;  ///< by host; destroying one does not wait for its thread
};

class Links {
public:
    /// A received frame or a connection event.
    struct Arrival {
        LinkNumber link;
        std::variant<zmq::message_t, Input> content;
    };

    /// Throws zmq::error_t if the process has run out of file descriptors.
    /// @param prepare  sets the options of each new socket
    /// @param directory  if set, must outlive this object
    Links(zmq::context_t& context, std::optional<Key> key, void (*prepare)(zmq::socket_t&),
          const NodeDirectory* directory = nullptr);

    /// Performs an OpenLink, a CloseLink or a SendFrame, and ignores other actions. Failures are reported by next().
    void perform(const Action& action);
    /// Returns the next frame or event without blocking. Frames come first, because an ack may have arrived just before
    /// a disconnect.
    [[nodiscard]] std::optional<Arrival> next();

    /// Returns a descriptor that becomes readable when a frame or a connection event arrives.
    [[nodiscard]] int descriptor() const { return epoll_.get(); }
    /// Returns true if next() has something to return. Check this before polling descriptor(), which does not signal
    /// data that arrived while a socket was in use.
    [[nodiscard]] bool can_receive();
    /// descriptor() does not signal the end of a DNS lookup, so call next() every `look_up_pause` while one is running.
    [[nodiscard]] bool is_looking_up() const;
    static constexpr std::chrono::milliseconds look_up_pause{5};
    /// See Dealer::deadline().
    [[nodiscard]] Instant deadline(LinkNumber link, Instant asked_at, Duration timeout) const {
        return links_.at(link).dealer.deadline(asked_at, timeout);
    }

    // The following methods let one thread read a reply directly while another is polling descriptor(). The link must
    // be connected.
    /// Stops replies from waking the polling thread until unmute(). Connection events still wake it.
    void mute(LinkNumber link);
    void unmute(LinkNumber link);
    /// Waits for a frame on this link. Returns early if a connection event occurs; call next() to get that event.
    /// @param interrupt  a descriptor that also ends the wait
    [[nodiscard]] std::optional<zmq::message_t> wait_for_frame(LinkNumber link, std::chrono::milliseconds at_most,
                                                               int interrupt);
    [[nodiscard]] bool has_frame(LinkNumber link);

private:
    struct Link {
        Link(zmq::context_t& context, const std::optional<Key>& key, std::string address)
            : node{std::move(address)}, dealer{context, key} {}

        std::string node;
        Dealer dealer;  ///< closed until the node's address is known
        bool is_looking_up = false;
    };

    [[nodiscard]] std::optional<Input> connect(Link& link);
    void close(Dealer& dealer);
    bool watch(int operation, zmq::socket_t& socket, std::uint32_t wanted);

    zmq::context_t& context_;
    std::optional<Key> key_;
    void (*prepare_)(zmq::socket_t&);
    const NodeDirectory* directory_;
    std::size_t directory_turn_ = 0;
    Descriptor epoll_;  ///< watches the socket and the monitor of each link
    Resolver resolver_;
    std::map<LinkNumber, Link> links_;
};

}  // namespace anel::client
