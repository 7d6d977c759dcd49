#include "common/files/users/permissions.hpp"

#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <string>
#include <tuple>
#include <vector>

#include "common/files/data_folder/folders.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/files/users/privilege.hpp"

namespace anel {
namespace {

/// Moves the permissions of the file's group to an entry that names that group.
Acl with_named_group(Acl acl, const struct stat& status) {
    if (acl.empty()) acl = acl_of_mode(status.st_mode);
    std::erase_if(acl, [&](const auto& one) { return one.e_tag == ACL_GROUP && one.e_id == status.st_gid; });
    for (auto& one : acl) {
        if (one.e_tag == ACL_GROUP_OBJ) one = {ACL_GROUP, one.e_perm, status.st_gid};
    }
    acl.push_back({ACL_GROUP_OBJ, static_cast<std::uint16_t>(status.st_mode & S_IRWXO), ~0U});
    return acl;
}

}  // namespace

Result<void> copy_permissions(const Handle& original, const Handle& copy, mode_t added) {
    const PermissionScope scope{copy.user()};
    const auto failed = [&](int error) { return io_failure("set the permissions of " + copy.path(), error); };
    const int file = copy.fd();
    struct stat status{};
    if (::fstat(original.fd(), &status) != 0) return failed(errno);
    constexpr auto same_owner = static_cast<uid_t>(-1);
    const bool has_group =
        ::fchown(file, status.st_uid, status.st_gid) == 0 || ::fchown(file, same_owner, status.st_gid) == 0;
    mode_t mode = (status.st_mode & ACCESSPERMS) | added;
    const mode_t group_like_others = mode & (S_IRWXU | S_IRWXO | (mode & S_IRWXO) << 3U);
    auto acl = read_acl(original.fd());
    if (!has_group && (!acl.empty() || mode != group_like_others)) acl = with_named_group(std::move(acl), status);
    // With an ACL, the group's bits of the mode are its mask. Without it, they would go to the wrong users.
    if (!acl.empty() && !write_acl(file, std::move(acl))) mode = group_like_others;
    return ::fchmod(file, mode) == 0 ? Result<void>{} : failed(errno);
}

bool may_others_read(const std::filesystem::path& data_folder) {
    const PermissionScope scope{user_for(data_folder)};
    struct stat status{};
    // The ledger file stands in for an output that was deleted by accident.
    const bool exists = ::stat(reachable(data_folder / "output.txt").c_str(), &status) == 0 ||
                        ::stat(reachable(data_folder / ledger_folder / "ledger").c_str(), &status) == 0;
    return exists && (status.st_mode & S_IROTH) != 0;
}

void keep_others_out_like(const std::filesystem::path& data_folder) {
    if (!may_others_read(data_folder)) add_to_umask(S_IRWXO);
}

namespace {

constexpr auto acl_attribute = "system.posix_acl_access";
constexpr posix_acl_xattr_header acl_header{POSIX_ACL_XATTR_VERSION};

/// @param get  getxattr or fgetxattr
Acl read_acl_with(auto get, auto file) {
    std::string bytes(static_cast<std::size_t>(std::max<ssize_t>(get(file, acl_attribute, nullptr, 0), 0)), 0);
    const auto size = bytes.empty() ? 0 : get(file, acl_attribute, bytes.data(), bytes.size());
    if (size <= static_cast<ssize_t>(sizeof acl_header)) return {};
    Acl acl((static_cast<std::size_t>(size) - sizeof acl_header) / sizeof(Acl::value_type));
    std::memcpy(acl.data(), bytes.data() + sizeof acl_header, acl.size() * sizeof(Acl::value_type));
    return acl;
}

}  // namespace

Acl read_acl(int file) { return read_acl_with(::fgetxattr, file); }
Acl read_acl(const std::filesystem::path& file) { return read_acl_with(::getxattr, file.c_str()); }

bool write_acl(int file, Acl acl) {
    std::ranges::sort(acl, {}, [](const auto& entry) { return std::tuple{entry.e_tag, entry.e_id}; });
    std::string bytes{reinterpret_cast<const char*>(&acl_header), sizeof acl_header};
    bytes.append(reinterpret_cast<const char*>(acl.data()), acl.size() * sizeof(Acl::value_type));
    return ::fsetxattr(file, acl_attribute, bytes.data(), bytes.size(), 0) == 0;
}

Acl acl_of_mode(mode_t mode) {
    const auto entry = [&](std::uint16_t tag, unsigned shift) {
        return posix_acl_xattr_entry{tag, static_cast<std::uint16_t>(mode >> shift & 7U), ~0U};
    };
    return {entry(ACL_USER_OBJ, 6), entry(ACL_GROUP_OBJ, 3), entry(ACL_MASK, 3), entry(ACL_OTHER, 0)};
}

}  // namespace anel
