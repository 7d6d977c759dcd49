#include "common/files/users/acl.hpp"

#include <sys/xattr.h>

#include <algorithm>
#include <cstdint>
#include <cstring>
#include <string>
#include <tuple>

namespace anel {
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
