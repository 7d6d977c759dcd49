// Reads and writes POSIX access control lists; see acl(5).
#pragma once

#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>

#include <filesystem>
#include <vector>

namespace anel {

using Acl = std::vector<posix_acl_xattr_entry>;

/// These return no entries if the file has only its mode.
[[nodiscard]] Acl read_acl(int file);
[[nodiscard]] Acl read_acl(const std::filesystem::path& file);
[[nodiscard]] bool write_acl(int file, Acl acl);
/// Returns the ACL that grants the same as this mode.
[[nodiscard]] Acl acl_of_mode(mode_t mode);

}  // namespace anel
