#include "client/src/greeting.hpp"

#include <netdb.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <chrono>
#include <string_view>

#include "common/descriptor.hpp"

namespace anel::client {
namespace {

/// The ZMTP signature and major version. The peer responds with its complete greeting.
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

std::optional<bool> greets_with_curve(const std::string& endpoint, Duration timeout) {
    const auto socket = begin_to_connect(endpoint);
    const auto until = std::chrono::steady_clock::now() + timeout;
    const auto wait_for = [&](short event) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(until - std::chrono::steady_clock::now());
        pollfd waited{socket.get(), event, 0};
        return socket.valid() && left.count() > 0 && ::poll(&waited, 1, static_cast<int>(left.count())) == 1;
    };
    if (!wait_for(POLLOUT) || ::send(socket.get(), greeting_head.data(), greeting_head.size(), MSG_NOSIGNAL) < 0)
        return std::nullopt;
    std::array<char, 64> greeting{};
    for (std::size_t size = 0; size < greeting.size();) {
        const auto more = wait_for(POLLIN) ? ::recv(socket.get(), &greeting[size], greeting.size() - size, 0) : 0;
        if (more <= 0) return std::nullopt;
        size += static_cast<std::size_t>(more);
    }
    if (greeting.front() != greeting_head.front()) return std::nullopt;
    return std::string_view{&greeting[mechanism_at], 5} == "CURVE";
}

}  // namespace anel::client
