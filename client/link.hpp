// The one connection of a client. It decides nothing.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include <zmq.hpp>

#include "client/dealer.hpp"
#include "client/session/session.hpp"
#include "common/descriptor.hpp"

namespace anel::client {

class Link {
public:
    Link(zmq::context_t& context, Timing timing, std::optional<Key> key)
        : timing_{timing}, dealer_{context, std::move(key)} {}

    /// @return why the address cannot be used; none: the link is being made.
    [[nodiscard]] std::optional<std::string> open(const std::string& endpoint, Duration heartbeat_timeout);
    void close();
    [[nodiscard]] bool is_open() const { return dealer_.is_open(); }
    void send(const Blob& frame);

    /// Becomes readable when something comes; -1 while the link is closed.
    [[nodiscard]] int descriptor() const { return epoll_.get(); }
    /// Whether receive() has something to read. Ask before you sleep on the descriptor: it stays silent about what came
    /// while the link was used.
    [[nodiscard]] bool can_receive();
    /// The same, if events of the connection were not read meanwhile.
    [[nodiscard]] bool has_reply();
    /// Reads what has come, at most `most` replies, and then the events of the connection.
    void receive(std::size_t most, const std::function<void(Input)>& each);

    // For a thread that wants a reply itself, while another one sleeps on descriptor(). The link has to be open.
    /// Until unmute(), replies do not wake the other thread. Events of the connection do.
    void mute();
    void unmute();
    [[nodiscard]] std::optional<Input> wait_for_reply(std::chrono::milliseconds at_most);

private:
    bool watch(int operation, zmq::socket_t& socket, std::uint32_t wanted);
    std::optional<Input> next_event();
    std::optional<Input> next_reply();

    Timing timing_;
    Dealer dealer_;
    Descriptor epoll_;  ///< has the descriptors of the dealer's socket and monitor
};

}  // namespace anel::client
