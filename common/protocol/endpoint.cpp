#include "common/protocol/endpoint.hpp"

#include <netdb.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <format>

namespace anel {
namespace {

Result<std::string> numeric_address(const std::string& host, int flags) {
    const auto failed = [&](int error) {
        const char* why = error == EAI_SYSTEM ? std::strerror(errno) : gai_strerror(error);
        return failure(ErrorCode::io_failed, std::format("the name '{}' cannot be resolved: {}", host, why));
    };
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = flags;
    addrinfo* found = nullptr;
    if (const int error = getaddrinfo(host.c_str(), nullptr, &hints, &found); error != 0) return failed(error);
    // Prefer IPv4, because IPv6 is often only partly configured, especially in containers.
    const addrinfo* best = found;
    while (best != nullptr && best->ai_family != AF_INET) best = best->ai_next;
    if (best == nullptr) best = found;
    std::array<char, NI_MAXHOST> text{};
    const int error =
        getnameinfo(best->ai_addr, best->ai_addrlen, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
    freeaddrinfo(found);
    if (error != 0) return failed(error);
    return std::string{text.data()};
}

}  // namespace

std::string to_text(const Endpoint& endpoint) {
    return is_ipv6(endpoint.host) ? std::format("[{}]:{}", endpoint.host, endpoint.port)
                                  : std::format("{}:{}", endpoint.host, endpoint.port);
}

std::string tcp_address(const std::string& numeric_host, std::uint16_t port) {
    return "tcp://" + to_text(Endpoint{numeric_host, port});
}

std::optional<SocketAddress> SocketAddress::of(const Endpoint& endpoint) {
    addrinfo hints{};
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV;
    addrinfo* found = nullptr;
    if (getaddrinfo(endpoint.host.c_str(), std::to_string(endpoint.port).c_str(), &hints, &found) != 0)
        return std::nullopt;
    SocketAddress address{.length = found->ai_addrlen};
    std::memcpy(&address.storage, found->ai_addr, found->ai_addrlen);
    freeaddrinfo(found);
    return address;
}

bool is_numeric_host(const std::string& host) { return numeric_address(host, AI_NUMERICHOST).has_value(); }

bool is_ipv6(const std::string& numeric_host) { return numeric_host.find(':') != std::string::npos; }

Result<std::string> resolve_host(const std::string& host) { return numeric_address(host, 0); }

}  // namespace anel
