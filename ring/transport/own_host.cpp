#include "ring/transport/own_host.hpp"

#include <sys/socket.h>

#include <system_error>
#include <thread>

#include "common/base/thread_name.hpp"
#include "common/os/address.hpp"

namespace anel {
namespace {

constexpr Duration again_after = std::chrono::milliseconds{500};

}  // namespace

void OwnHost::found(const std::string& numeric) {
    // Ignore a change between IPv4 and IPv6, or between loopback and non-loopback, because the ports would not be
    // listening on the new address.
    if (numeric.empty() || is_ipv6(numeric) != is_ipv6(numeric_) || is_loopback(numeric) != is_loopback(numeric_))
        return;
    numeric_ = numeric;
}

void OwnHost::look_up(Instant now) {
    if (in_flight_ || (last_ && now - *last_ < again_after)) return;
    last_ = now;
    if (name_.empty() && !landmark_.empty()) return found(address_towards(landmark_).value_or(""));
    if (name_.empty()) return found(is_loopback(numeric_) ? numeric_ : address_in_network());
    if (is_numeric_host(name_)) return found(name_);
    try {
        std::thread{[answers = answers_, name = name_] {
            name_this_thread("anel-resolver");
            answers->put(resolve_host(name).value_or(std::string{}));
        }}.detach();
        in_flight_ = true;
    } catch (const std::system_error&) {
        // The thread could not be started. Retry when the next link is opened.
    }
}

void OwnHost::receive() {
    if (!ready_) return;
    for (const auto& numeric : answers_->take()) found(numeric);
    in_flight_ = false;
}

std::optional<std::string> address_towards(const std::string& numeric_host) {
    sockaddr_storage storage{};
    auto* here = reinterpret_cast<sockaddr*>(&storage);
    // Connecting a UDP socket selects a route without sending anything.
    const auto find_route = [here](int socket, const sockaddr* there, socklen_t length) {
        return ::connect(socket, there, length) == 0 ? ::getsockname(socket, here, &length) : -1;
    };
    if (try_socket({numeric_host, 9}, SOCK_DGRAM, find_route) != 0) return std::nullopt;
    auto host = numeric_host_of(here);
    // Skip link-local addresses, which need an interface name.
    if (host.find('%') != std::string::npos) return std::nullopt;
    return host;
}

bool is_of_this_machine(const std::string& numeric_host) {
    return is_loopback(numeric_host) || address_towards(numeric_host) == numeric_host;
}

}  // namespace anel
