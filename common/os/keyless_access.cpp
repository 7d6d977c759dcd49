#include "common/os/keyless_access.hpp"

#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/types.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <filesystem>
#include <format>
#include <optional>
#include <system_error>
#include <vector>

#include "common/base/descriptor.hpp"
#include "common/base/result.hpp"
#include "common/base/try.hpp"
#include "common/files/users/path_walk.hpp"
#include "common/files/users/permissions.hpp"
#include "common/os/address.hpp"

namespace anel {
namespace {

// Tells which users can open a file for reading, without becoming one of them.

/// Applies the modes and ACLs of the file and of every folder above it, as the kernel does for an unprivileged user.
class FileReaders {
public:
    /// A file that this process cannot find has no readers.
    explicit FileReaders(const std::filesystem::path& file);

    [[nodiscard]] bool include_everybody() const;
    [[nodiscard]] bool include(const Account& user) const;

private:
    /// The file, or a folder above it.
    struct Step {
        uid_t owner = 0;
        gid_t group = 0;
        Acl acl;
        std::uint16_t needed = 0;  ///< ACL_READ or ACL_EXECUTE

        [[nodiscard]] bool grants(const posix_acl_xattr_entry& entry) const { return (entry.e_perm & needed) != 0; }
        [[nodiscard]] bool allows(const Account& user) const;
    };

    std::vector<Step> steps_;  ///< empty if nobody can read the file
};

FileReaders::FileReaders(const std::filesystem::path& file) {
    std::error_code error;
    auto path = std::filesystem::canonical(file, error);
    std::vector<Step> steps;
    for (bool has_parent = !error; has_parent; path = path.parent_path()) {
        struct stat status{};
        if (::stat(path.c_str(), &status) != 0) return;
        auto acl = read_acl(path);
        if (acl.empty()) acl = acl_of_mode(status.st_mode);
        const auto needed = static_cast<std::uint16_t>(steps.empty() ? ACL_READ : ACL_EXECUTE);
        steps.push_back({status.st_uid, status.st_gid, std::move(acl), needed});
        has_parent = path.has_relative_path();
    }
    steps_ = std::move(steps);
}

bool FileReaders::include_everybody() const {
    return !steps_.empty() && std::ranges::all_of(steps_, [](const Step& step) {
        return std::ranges::all_of(step.acl, [&](const auto& entry) { return step.grants(entry); });
    });
}

bool FileReaders::include(const Account& user) const {
    return !steps_.empty() && std::ranges::all_of(steps_, [&](const Step& step) { return step.allows(user); });
}

/// The most specific entries that match the user decide, even if they grant less than other users have.
bool FileReaders::Step::allows(const Account& user) const {
    std::optional<bool> as_user;
    std::optional<bool> as_member;
    bool as_other = false;
    bool mask = true;
    for (const auto& entry : acl) {
        const bool is_group = entry.e_tag == ACL_GROUP_OBJ || entry.e_tag == ACL_GROUP;
        if (entry.e_tag == ACL_USER_OBJ && user.uid == owner) return grants(entry);
        if (entry.e_tag == ACL_USER && user.uid == entry.e_id) as_user = grants(entry);
        if (is_group && std::ranges::contains(user.groups, entry.e_tag == ACL_GROUP ? entry.e_id : group))
            as_member = as_member.value_or(false) || grants(entry);
        if (entry.e_tag == ACL_MASK) mask = grants(entry);
        if (entry.e_tag == ACL_OTHER) as_other = grants(entry);
    }
    const auto specific = as_user ? as_user : as_member;
    return specific ? *specific && mask : as_other;
}

// Asks the kernel which user is at the other end of a TCP connection within this machine.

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

/// Returns the user who created the peer's socket, or nullopt if the peer has closed it or is not in our network
/// namespace. Fails with `io_failed` if the kernel cannot be asked; see sock_diag(7).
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

}  // namespace
std::optional<Stranger> find_stranger(int connection, const std::filesystem::path& data_folder,
                                      std::optional<uid_t> guest) {
    if (!is_local_peer(peer_address(connection))) return Stranger{};
    const FileReaders readers{data_folder.empty() ? data_folder : data_folder / "output.txt"};
    if (readers.include_everybody()) return std::nullopt;

    const auto owner = peer_owner(connection);
    if (!owner) return Stranger{.error = owner.error().message()};
    if (!*owner) return Stranger{};
    const uid_t user = **owner;
    if (user == 0 || user == ::geteuid() || user == guest) return std::nullopt;
    // A user who is not in the database has no groups. Even `nogroup` can be the group of a ring.
    if (readers.include(Account::of(user, static_cast<gid_t>(-1)))) return std::nullopt;
    return Stranger{.user = user};
}

}  // namespace anel
