#include "client/src/greeting.hpp"

#include <netdb.h>
#include <sys/socket.h>

#include <cerrno>
#include <string_view>

namespace anel::client {
namespace {

/// The ZMTP signature and major version. The peer sends its signature unasked, and the rest in response.
constexpr std::string_view greeting_head{"\xff\0\0\0\0\0\0\0\x01\x7f\x03", 11};
constexpr std::size_t mechanism_at = 12;

/// Starts a non-blocking connect.
Descriptor begin_to_connect(const std::string& endpoint) {
    const auto colon = endpoint.rfind(':');
    const auto begin = endpoint.find_first_not_of("/[", endpoint.find('/'));
    const auto host = endpoint.substr(begin, std::min(colon, endpoint.find(']')) - begin);
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* at = nullptr;
    if (::getaddrinfo(host.c_str(), endpoint.c_str() + colon + 1, &hints, &at) != 0) return {};
    Descriptor socket{::socket(at->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0)};
    (void)::connect(socket.get(), at->ai_addr, at->ai_addrlen);
    ::freeaddrinfo(at);
    return socket;
}

}  // namespace

GreetingProbe::GreetingProbe(const std::string& endpoint, Instant deadline)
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
