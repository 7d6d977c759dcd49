#include "client/src/greeting.hpp"

#include <sys/socket.h>

#include <cerrno>
#include <string_view>

namespace anel::client {
namespace {

/// The ZMTP signature and major version. The peer sends its signature unasked, and the rest in response.
constexpr std::string_view greeting_head{"\xff\0\0\0\0\0\0\0\x01\x7f\x03", 11};
constexpr std::size_t mechanism_at = 12;

/// Starts a non-blocking connect.
Descriptor begin_to_connect(const Endpoint& endpoint) {
    const auto at = SocketAddress::of(endpoint);
    if (!at) return {};
    Descriptor socket{::socket(at->family(), SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    (void)::connect(socket.get(), at->get(), at->length);
    return socket;
}

}  // namespace

GreetingProbe::GreetingProbe(const Endpoint& endpoint, Instant deadline)
    : socket_{begin_to_connect(endpoint)}, deadline_{deadline} {}

bool GreetingProbe::poll(Instant now) {
    while (received_ < greeting_.size()) {
        const auto more = ::recv(socket_.get(), &greeting_[received_], greeting_.size() - received_, 0);
        if (more <= 0) return more == 0 || errno != EAGAIN || now >= deadline_;
        if (received_ == 0) (void)::send(socket_.get(), greeting_head.data(), greeting_head.size(), MSG_NOSIGNAL);
        received_ += static_cast<std::size_t>(more);
    }
    return true;
}

std::optional<bool> GreetingProbe::uses_curve() const {
    if (received_ < greeting_.size() || greeting_.front() != greeting_head.front()) return std::nullopt;
    return std::string_view{&greeting_[mechanism_at], 5} == "CURVE";
}

}  // namespace anel::client
