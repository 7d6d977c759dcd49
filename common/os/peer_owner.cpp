#include "common/os/peer_owner.hpp"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>

#include <cerrno>
#include <cstring>
#include <format>

#include "common/base/descriptor.hpp"
#include "common/base/try.hpp"

namespace anel {
namespace {

union IpAddress {
    sockaddr_in6 v6;
    sockaddr_in v4;
    sockaddr any;
};

/// @param get  getsockname or getpeername
std::optional<IpAddress> end_of(int connection, int (*get)(int, sockaddr*, socklen_t*)) {
    IpAddress address{};
    socklen_t length = sizeof address;
    return get(connection, &address.any, &length) == 0 ? std::optional{address} : std::nullopt;
}

void copy_end(const IpAddress& from, __be32* host, __be16& port) {
    port = from.v6.sin6_port;  // at the same offset in both families
    if (from.any.sa_family == AF_INET) std::memcpy(host, &from.v4.sin_addr, sizeof from.v4.sin_addr);
    else std::memcpy(host, &from.v6.sin6_addr, sizeof from.v6.sin6_addr);
}

auto cannot_ask_kernel(const char* why) {
    return failure(ErrorCode::io_failed, std::format("the kernel cannot tell who connects (sock_diag): {}", why));
}

/// Returns the owner of the open socket at `from` that is connected to `to`.
Result<std::optional<uid_t>> socket_owner(const IpAddress& from, const IpAddress& to) {
    struct {
        nlmsghdr header;
        inet_diag_req_v2 body;
    } question{};
    question.header.nlmsg_len = sizeof question;
    question.header.nlmsg_type = SOCK_DIAG_BY_FAMILY;
    question.header.nlmsg_flags = NLM_F_REQUEST;
    question.body.sdiag_family = static_cast<std::uint8_t>(from.any.sa_family);
    question.body.sdiag_protocol = IPPROTO_TCP;
    auto& id = question.body.id;
    copy_end(from, id.idiag_src, id.idiag_sport);
    copy_end(to, id.idiag_dst, id.idiag_dport);
    id.idiag_cookie[0] = id.idiag_cookie[1] = INET_DIAG_NOCOOKIE;

    // The kernel answers before send() returns.
    struct {
        nlmsghdr header;
        inet_diag_msg body;
    } answer{};
    const Descriptor kernel{::socket(AF_NETLINK, SOCK_DGRAM | SOCK_CLOEXEC, NETLINK_SOCK_DIAG)};
    if (!kernel.valid() || ::send(kernel.get(), &question, sizeof question, 0) < 0 ||
        ::recv(kernel.get(), &answer, sizeof answer, MSG_DONTWAIT) < 0) {
        return cannot_ask_kernel(std::strerror(errno));
    }
    // A closed socket lingers without an inode, and is reported as root's. Once it is gone, the kernel reports a
    // listener on the same port instead.
    const auto& found = answer.body;
    if (answer.header.nlmsg_type != SOCK_DIAG_BY_FAMILY || found.idiag_inode == 0 || found.idiag_state == TCP_LISTEN)
        return std::nullopt;
    return found.idiag_uid;
}

}  // namespace

Result<std::optional<uid_t>> peer_owner(int connection) {
    const auto ours = end_of(connection, ::getsockname);
    const auto theirs = end_of(connection, ::getpeername);
    if (!ours || !theirs) return std::nullopt;
    const auto owner = ANEL_TRY(socket_owner(*theirs, *ours));
    const bool has_answers = owner || ANEL_TRY(socket_owner(*ours, *theirs));
    // If the peer has reset the connection meanwhile, another user may have connected from the same port.
    if (!end_of(connection, ::getpeername)) return std::nullopt;
    if (!has_answers) return cannot_ask_kernel("it needs the module tcp_diag");
    return owner;
}

}  // namespace anel
