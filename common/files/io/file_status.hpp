// What the system knows about a file or folder.
#pragma once

#include <sys/stat.h>
#include <sys/types.h>

#include <cstdint>

namespace anel {

/// The result of `fstat`, without the timestamps. Since Linux 6.13, querying a file's timestamps makes the next write
/// update them, which adds work to the next sync. In our measurements, that slowed the sync of a small round from 76 us
/// to 112 us.
struct FileStatus {
    std::uint64_t bytes = 0;
    std::uint32_t link_count = 0;  ///< the number of hard links; 0 if the file was deleted
    std::uint64_t inode = 0;
    dev_t device = 0;
    mode_t mode = 0;  ///< the type and all permission bits
    uid_t owner = 0;

    [[nodiscard]] bool is_regular() const { return S_ISREG(mode); }
    [[nodiscard]] bool is_folder() const { return S_ISDIR(mode); }
    [[nodiscard]] bool is_same_as(const FileStatus& other) const {
        return inode == other.inode && device == other.device;
    }
    [[nodiscard]] mode_t permissions() const { return mode & ACCESSPERMS; }
};

/// In nanoseconds since the Unix epoch.
struct FileTimes {
    std::int64_t modified_ns = 0;
    std::int64_t changed_ns = 0;  ///< a folder changes whenever a file in it is created, renamed or deleted
};

/// Uniquely identifies a file. An inode number is not enough, because file systems reuse it after a deletion.
struct FileIdentity {
    std::uint64_t inode = 0;
    std::uint64_t created_ns = 0;  ///< the birth time since the Unix epoch; 0 if unknown
    friend bool operator==(const FileIdentity&, const FileIdentity&) = default;
};

/// Returns true if both identities refer to the same file. The creation times are compared only if both are known.
[[nodiscard]] inline bool same_file(const FileIdentity& left, const FileIdentity& right) {
    const bool both_known = left.created_ns != 0 && right.created_ns != 0;
    return left.inode == right.inode && (!both_known || left.created_ns == right.created_ns);
}

/// The capacity of a file system. A total of 0 means that it does not report one, as btrfs does for inodes.
struct VolumeStatus {
    std::uint64_t bytes = 0;
    std::uint64_t free_bytes = 0;  ///< available to users other than root
    std::uint64_t inodes = 0;
    std::uint64_t free_inodes = 0;
    bool is_read_only = false;

    [[nodiscard]] bool lacks_inodes() const { return inodes != 0 && free_inodes == 0; }
};

}  // namespace anel
