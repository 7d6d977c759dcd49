#include "ring/tools/cli/listening.hpp"

#include <netdb.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>

#include "common/descriptor.hpp"

namespace anel::command {
namespace {

std::string problem_at(const addrinfo& at) {
    const Descriptor socket{::socket(at.ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    const int yes = 1;  // ignore connections in TIME_WAIT, as the nodes do
    (void)::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
    const bool bound = ::bind(socket.get(), at.ai_addr, at.ai_addrlen) == 0 && ::listen(socket.get(), 1) == 0;
    return bound ? "" : std::strerror(errno);
}

}  // namespace

std::string listening_problem(const std::string& host, std::uint16_t port) {
    const bool all = host == "*";
    const bool named = all || host == "localhost";
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    hints.ai_flags = AI_NUMERICHOST | AI_NUMERICSERV | (all ? AI_PASSIVE : 0);
    addrinfo* found = nullptr;
    // With a null host, getaddrinfo() returns the loopback or wildcard addresses for both IPv4 and IPv6.
    const int unknown = getaddrinfo(named ? nullptr : host.c_str(), std::to_string(port).c_str(), &hints, &found);
    if (unknown != 0) return gai_strerror(unknown);
    std::string problem;
    for (const auto* at = found; at != nullptr && problem.empty(); at = at->ai_next) {
        problem = problem_at(*at);
        // Missing IPv6 support is not an error.
        if (named && at->ai_family == AF_INET6 && problem != std::strerror(EADDRINUSE)) problem.clear();
    }
    freeaddrinfo(found);
    return problem;
}

}  // namespace anel::command
