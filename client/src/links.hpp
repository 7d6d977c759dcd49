// The one connection of a client. It decides nothing.
#pragma once

#include <chrono>
#include <functional>
#include <optional>
#include <string>

#include <zmq.hpp>

#include "client/src/dealer.hpp"
#include "client/src/session/session.hpp"
#include "common/descriptor.hpp"

namespace anel::client {

class Link {
public:
    Link(zmq::context_t& context, std::optional<Key> key) : dealer_{context, std::move(key)} {}

    /// @return why the address cannot be used, or none if the connection is being made.
    [[nodiscard]] std::optional<std::string> open(const std::string& endpoint);
    void close();
    [[nodiscard]] bool is_open() const { return dealer_.is_open(); }
    void send(const Blob& frame);

    /// Becomes readable when something arrives; -1 while the link is closed.
    [[nodiscard]] int descriptor() const { return epoll_.get(); }
    /// Whether receive() has something to read. Call this before sleeping on the descriptor, which does not signal what
    /// arrived while the link was in use.
    [[nodiscard]] bool can_receive();
    /// Like can_receive(), but ignores the events of the connection.
    [[nodiscard]] bool has_reply();
    /// Reads up to `most` waiting replies, and then the events of the connection.
    void receive(std::size_t most, const std::function<void(Input)>& each);

    // For a thread that reads a reply itself, while another one sleeps on descriptor(). The link has to be open.
    /// Until unmute(), replies do not wake the other thread. Events of the connection do.
    void mute();
    void unmute();
    /// An event of the connection ends the wait, too, and is left to receive().
    [[nodiscard]] std::optional<Input> wait_for_reply(std::chrono::milliseconds at_most);

private:
    bool watch(int operation, zmq::socket_t& socket, std::uint32_t wanted);
    std::optional<Input> next_event();
    std::optional<Input> next_reply();

    Dealer dealer_;
    Descriptor epoll_;  ///< watches the descriptors of the dealer's socket and monitor
};

}  // namespace anel::client
