// Tells which users can open a file for reading, without becoming one of them.
#pragma once

#include <sys/stat.h>

#include <cstdint>
#include <filesystem>
#include <vector>

#include "common/files/users/acl.hpp"
#include "common/files/users/path_walk.hpp"

namespace anel {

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

}  // namespace anel
