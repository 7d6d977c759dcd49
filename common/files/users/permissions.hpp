// Decides who may read new files.
#pragma once

#include <linux/posix_acl.h>
#include <linux/posix_acl_xattr.h>
#include <sys/stat.h>

#include <filesystem>
#include <vector>

#include "common/files/io/handle.hpp"

namespace anel {

/// Gives `copy` the mode and the ACL of `original`, and its owner and group if permitted. If the group cannot be
/// preserved, an ACL entry grants its permissions, and the new group gets no more than other users.
/// @param added  permissions that the file gets in any case
/// Fails with `io_failed`.
Result<void> copy_permissions(const Handle& original, const Handle& copy, mode_t added = 0);

/// Whether users other than the owner and the group may read the output of this data folder. They may not if it has no
/// output yet. Only the file's own mode counts.
[[nodiscard]] bool may_others_read(const std::filesystem::path& data_folder);

/// Tightens the umask so that other users get no rights to new files, unless may_others_read() is true. Call this
/// before any thread starts.
void keep_others_out_like(const std::filesystem::path& data_folder);

// Reads and writes POSIX access control lists; see acl(5).

using Acl = std::vector<posix_acl_xattr_entry>;

/// These return no entries if the file has only its mode.
[[nodiscard]] Acl read_acl(int file);
[[nodiscard]] Acl read_acl(const std::filesystem::path& file);
[[nodiscard]] bool write_acl(int file, Acl acl);
/// Returns the ACL that grants the same as this mode.
[[nodiscard]] Acl acl_of_mode(mode_t mode);

}  // namespace anel
