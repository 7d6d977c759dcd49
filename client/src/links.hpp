// The open connections of a client or a reader. They do what a Dialer says, and decide nothing.
#pragma once

#include <chrono>
#include <functional>
#include <map>
#include <optional>
#include <string>

#include <zmq.hpp>

#include "client/src/dealer.hpp"
#include "client/src/resolver.hpp"
#include "client/src/session/events.hpp"
#include "common/descriptor.hpp"

namespace anel::client {

class Links {
public:
    /// A frame from a node, or an event of a connection.
    struct Arrival {
        LinkNumber link;
        std::variant<zmq::message_t, Input> content;
    };

    /// Throws zmq::error_t if there is no descriptor left.
    /// @param prepare  sets the options of each new socket
    /// @param looked_up  called on another thread when a name has been looked up, so that next() can continue
    Links(zmq::context_t& context, std::optional<Key> key, void (*prepare)(zmq::socket_t&),
          std::function<void()> looked_up);

    /// Performs an OpenLink, a CloseLink or a SendFrame, and ignores other actions. Failures are reported by next().
    void perform(const Action& action);
    /// Never waits. A link's frames come before its events, because an ack may have arrived just before it dropped.
    [[nodiscard]] std::optional<Arrival> next();

    /// Becomes readable when something arrives.
    [[nodiscard]] int descriptor() const { return epoll_.get(); }
    /// Whether next() has something. Call this before sleeping on the descriptor, which does not signal what arrived while
    /// a link was in use.
    [[nodiscard]] bool can_receive();
    [[nodiscard]] bool is_looking_up() const;
    /// See Dealer::deadline().
    [[nodiscard]] Instant deadline(LinkNumber link, Instant asked_at, Duration timeout) const {
        return links_.at(link).dealer.deadline(asked_at, timeout);
    }

    // For a thread that reads a reply itself, while another one sleeps on descriptor(). The link has to be connected.
    /// Until unmute(), replies do not wake the other thread. Events of the connection do.
    void mute(LinkNumber link);
    void unmute(LinkNumber link);
    /// An event of the connection ends the wait, too, and is left to next().
    [[nodiscard]] std::optional<zmq::message_t> wait_for_frame(LinkNumber link, std::chrono::milliseconds at_most);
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
    Descriptor epoll_;  ///< watches the socket and the monitor of each link
    Resolver resolver_;
    std::map<LinkNumber, Link> links_;
};

}  // namespace anel::client
