// Resolves a path one component at a time, as the kernel does, and records which users could influence the result.
#pragma once

#include <sys/stat.h>

#include <filesystem>
#include <optional>
#include <vector>

#include "common/base/descriptor.hpp"
#include "common/files/io/file.hpp"

namespace anel {

struct Account {
    uid_t uid = 0;
    gid_t gid = 0;
    std::vector<gid_t> groups{};
    /// Looks up the user's groups.
    /// @param gid  the group to use if the user is not in the user database
    [[nodiscard]] static Account of(uid_t uid, gid_t gid);
};
/// Looks a user up in the user database.
[[nodiscard]] std::optional<uid_t> user_named(const char* name);
/// The group `nogroup`, which owns no files.
inline constexpr gid_t no_group = 65534;

/// Whether anyone other than root and the current user can create files in this folder.
[[nodiscard]] bool is_writable_by_others(const struct stat& folder);

/// Each path component is opened relative to its parent's descriptor. A concurrent rename therefore cannot swap in a
/// different file after it has been checked.
class PathWalk {
public:
    explicit PathWalk(const std::filesystem::path& path);
    /// Moves to the entry `name` in the current file's parent folder.
    void go_to_sibling(const std::filesystem::path& name);

    /// 0, or the errno of the step that failed.
    [[nodiscard]] int error() const { return error_; }
    /// Returns an O_PATH descriptor for the resolved file or, after an error, for the last folder that was reached.
    [[nodiscard]] int file() const { return file_.get(); }
    /// Opens the resolved file. Fails with `io_failed`.
    /// @param name  what error messages call it
    Result<File> open(const std::filesystem::path& name, int flags) const;
    [[nodiscard]] const struct stat& status() const { return status_; }
    /// The owners of the links that were followed, except for root and this process's user. For a hard link, the owner
    /// of the containing folder is used.
    [[nodiscard]] const std::vector<Account>& link_owners() const { return link_owners_; }
    /// Whether every user in link_owners() could reach and read file() with their own permissions. Only the owner,
    /// group and mode bits can grant this access.
    [[nodiscard]] bool may_link_owners_read() const;
    /// Whether another user could make the path lead somewhere else.
    [[nodiscard]] bool is_redirectable() const { return is_redirectable_; }
    /// Whether this user could do so, or could change the file that was reached. Any group is assumed to have the user.
    [[nodiscard]] bool may_be_changed_by(uid_t user) const;

private:
    void walk(const std::filesystem::path& path);
    void step(const std::filesystem::path& name);
    void follow(const Descriptor& link, const struct stat& status, const std::filesystem::path& name);
    void add_link_owner(uid_t uid);
    void move_to(Descriptor file);
    [[nodiscard]] bool may_link_owners(mode_t access) const;

    Descriptor file_;
    Descriptor folder_;  ///< the parent of `file_`
    struct stat status_{};
    std::vector<Account> link_owners_;
    int links_ = 0;
    int error_ = 0;
    bool may_link_owners_pass_ = true;
    bool is_redirectable_ = false;
    std::vector<uid_t> owners_;       ///< of the folders on the way
    bool has_shared_folder_ = false;  ///< the group of one of them, or anybody, could replace the next entry
};

}  // namespace anel
