#include "client/src/loopback_source.hpp"

#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/time.h>

#include <cerrno>

#include "common/base/descriptor.hpp"

namespace anel::client {
namespace {

/// Returns an invalid descriptor if the host is not one of this machine's addresses.
Descriptor socket_at(const std::string& host) {
    const auto at = SocketAddress::of({host, 0});
    Descriptor socket{at ? ::socket(at->family(), SOCK_STREAM | SOCK_CLOEXEC, 0) : -1};
    return socket.valid() && ::bind(socket.get(), at->get(), at->length) == 0 ? std::move(socket) : Descriptor{};
}

/// Whether a connection from this host is accepted or refused. One from loopback gets no answer if the port is
/// forwarded to a container, because its packets cannot leave this network namespace.
bool answers(const std::string& from, const Endpoint& node) {
    const auto socket = socket_at(from);
    // The handshake's last ACK is held back, and closing resets the connection, so the node sees nothing of this.
    const int no = 0;
    const linger reset{.l_onoff = 1, .l_linger = 0};
    const timeval timeout{.tv_sec = 0, .tv_usec = 100'000};
    ::setsockopt(socket.get(), IPPROTO_TCP, TCP_QUICKACK, &no, sizeof no);
    ::setsockopt(socket.get(), SOL_SOCKET, SO_LINGER, &reset, sizeof reset);
    ::setsockopt(socket.get(), SOL_SOCKET, SO_SNDTIMEO, &timeout, sizeof timeout);
    const auto to = SocketAddress::of(node);
    return to && (::connect(socket.get(), to->get(), to->length) == 0 || errno == ECONNREFUSED);
}

}  // namespace

std::string address_with_source(const Endpoint& node) {
    const std::string loopback = is_ipv6(node.host) ? "::1" : "127.0.0.1";
    if (node.host == loopback || !socket_at(node.host).valid() || !answers(loopback, node))
        return tcp_address(node.host, node.port);
    return tcp_address(loopback, 0) + ";" + to_text(node);
}

}  // namespace anel::client
