#include "common/os/address.hpp"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <cstring>

#include "common/base/descriptor.hpp"
#include "common/text/lines.hpp"

namespace anel {

std::string numeric_host_of(const sockaddr* address) {
    std::array<char, NI_MAXHOST> text{};
    const socklen_t length = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
    const int error = getnameinfo(address, length, text.data(), text.size(), nullptr, 0, NI_NUMERICHOST);
    return error == 0 ? text.data() : unknown_address;
}

std::optional<Endpoint> parse_endpoint(std::string_view text) {
    const auto colon = text.rfind(':');
    if (colon == std::string_view::npos || colon == 0) return std::nullopt;
    auto host = text.substr(0, colon);
    const auto port = parse_number<std::uint16_t>(text.substr(colon + 1)).value_or(0);
    if (port == 0) return std::nullopt;
    if (host.size() > 2 && host.front() == '[' && host.back() == ']') {
        host = host.substr(1, host.size() - 2);
        if (!is_ipv6(std::string{host}) || !is_numeric_host(std::string{host})) return std::nullopt;
        return Endpoint{std::string{host}, port};
    }
    constexpr std::string_view of_names = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    if (host.size() > 253 || host.find_first_not_of(of_names) != std::string_view::npos) return std::nullopt;
    return Endpoint{std::string{host}, port};
}

std::string peer_address(int descriptor) {
    sockaddr_storage at{};
    socklen_t length = sizeof at;
    auto* address = reinterpret_cast<sockaddr*>(&at);
    return getpeername(descriptor, address, &length) == 0 ? numeric_host_of(address) : unknown_address;
}

std::uint16_t local_port(int descriptor) {
    sockaddr_in6 at{};  // also works for IPv4, whose port field is at the same offset
    socklen_t length = sizeof at;
    if (getsockname(descriptor, reinterpret_cast<sockaddr*>(&at), &length) != 0) return 0;
    return at.sin6_family == AF_INET || at.sin6_family == AF_INET6 ? ntohs(at.sin6_port) : 0;
}

std::string address_in_network() {
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) != 0) return "127.0.0.1";
    std::string ipv4, ipv6;
    for (const auto* entry = list; entry != nullptr; entry = entry->ifa_next) {
        if (entry->ifa_addr == nullptr || (entry->ifa_flags & IFF_UP) == 0 || (entry->ifa_flags & IFF_LOOPBACK) != 0)
            continue;
        if (entry->ifa_addr->sa_family == AF_INET && ipv4.empty()) {
            ipv4 = numeric_host_of(entry->ifa_addr);
        } else if (entry->ifa_addr->sa_family == AF_INET6 && ipv6.empty()) {
            const auto address = numeric_host_of(entry->ifa_addr);
            // Skip link-local addresses, which need an interface name.
            if (address.find('%') == std::string::npos) ipv6 = address;
        }
    }
    freeifaddrs(list);
    if (!ipv4.empty()) return ipv4;
    return ipv6.empty() ? "127.0.0.1" : ipv6;
}

std::set<std::string> interface_addresses() {
    std::set<std::string> addresses;
    ifaddrs* list = nullptr;
    if (getifaddrs(&list) != 0) return addresses;
    for (const auto* entry = list; entry != nullptr; entry = entry->ifa_next) {
        const auto* address = entry->ifa_addr;
        if (address != nullptr && (address->sa_family == AF_INET || address->sa_family == AF_INET6))
            addresses.insert(numeric_host_of(address));
    }
    freeifaddrs(list);
    addresses.erase(unknown_address);
    return addresses;
}

bool is_loopback(const std::string& numeric_host) { return numeric_host.starts_with("127.") || numeric_host == "::1"; }

bool listens_on_network(const std::string& bind) { return bind != "localhost" && !is_loopback(bind); }

bool is_any_host(const std::string& host) { return host == "*" || host == "0.0.0.0" || host == "::"; }

int try_socket(const Endpoint& at, int type, const SocketTrial& trial) {
    const auto address = SocketAddress::of(at);
    if (!address) return EINVAL;
    const Descriptor socket{::socket(address->family(), type | SOCK_CLOEXEC, 0)};
    return socket.valid() && trial(socket.get(), address->get(), address->length) == 0 ? 0 : errno;
}

std::string listening_problem(const std::string& bind, std::uint16_t port) {
    const auto listen_at = [](int socket, const sockaddr* address, socklen_t length) {
        const int yes = 1;  // ignore connections in TIME_WAIT, as the nodes do
        (void)::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
        return ::bind(socket, address, length) == 0 ? ::listen(socket, 1) : -1;
    };
    // Ignore other errors of IPv6, because the machine may not support it.
    if (bind == "*" && try_socket({"::", port}, SOCK_STREAM, listen_at) == EADDRINUSE) return std::strerror(EADDRINUSE);
    for (const auto& host : listening_hosts(bind == "*" ? "0.0.0.0" : bind)) {
        if (const int error = try_socket({host, port}, SOCK_STREAM, listen_at)) return std::strerror(error);
    }
    return {};
}

std::vector<std::string> listening_hosts(const std::string& bind) {
    if (bind != "localhost") return {bind};
    const bool has_ipv6 = try_socket({"::1", 0}, SOCK_STREAM, ::bind) == 0;
    return has_ipv6 ? std::vector<std::string>{"127.0.0.1", "::1"} : std::vector<std::string>{"127.0.0.1"};
}

bool is_numeric_tcp_address(std::string_view text) {
    constexpr std::string_view scheme = "tcp://";
    if (!text.starts_with(scheme)) return false;
    const auto endpoint = parse_endpoint(text.substr(scheme.size()));
    return endpoint && is_numeric_host(endpoint->host);
}

}  // namespace anel
