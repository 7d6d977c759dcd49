#include "common/files/users/path_walk.hpp"

#include <fcntl.h>
#include <grp.h>
#include <linux/magic.h>
#include <pwd.h>
#include <sys/vfs.h>
#include <sys/xattr.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <format>

namespace anel {
namespace {

bool is_other_user(uid_t uid) {
    // In a user namespace, the host's root may have a different uid.
    static const uid_t system = [] {
        struct stat top{};
        return ::stat("/", &top) == 0 ? top.st_uid : 0;
    }();
    return uid != 0 && uid != system && uid != ::geteuid();
}

bool is_shared(const struct stat& file) { return (file.st_mode & (S_IWGRP | S_IWOTH)) != 0; }

bool has_access_list(int file) {
    return ::getxattr(std::format("/proc/self/fd/{}", file).c_str(), "system.posix_acl_access", nullptr, 0) > 0;
}

}  // namespace

Account Account::of(uid_t uid, gid_t gid) {
    passwd entry{};
    passwd* found = nullptr;
    std::array<char, 16 * 1024> texts{};
    if (::getpwuid_r(uid, &entry, texts.data(), texts.size(), &found) != 0 || found == nullptr)
        return {uid, gid, {gid}};
    Account account{uid, entry.pw_gid, {entry.pw_gid}};
    int count = 1;
    while (::getgrouplist(entry.pw_name, entry.pw_gid, account.groups.data(), &count) < 0 &&
           count > std::ssize(account.groups)) {
        account.groups.resize(static_cast<std::size_t>(count));
    }
    account.groups.resize(static_cast<std::size_t>(std::max(count, 1)));
    return account;
}

std::optional<uid_t> user_named(const char* name) {
    passwd entry{};
    passwd* found = nullptr;
    std::array<char, 16 * 1024> texts{};
    ::getpwnam_r(name, &entry, texts.data(), texts.size(), &found);
    return found != nullptr ? std::optional{entry.pw_uid} : std::nullopt;
}

bool is_writable_by_others(const struct stat& folder) {
    // Treat any group-writable folder as unsafe, even if its group is trusted. With an ACL, the group write bit can
    // mean that some other user has write access.
    return is_other_user(folder.st_uid) || is_shared(folder);
}

PathWalk::PathWalk(const std::filesystem::path& path) {
    if (path.empty()) error_ = ENOENT;
    else if (path.is_relative()) move_to(Descriptor{::open(".", O_PATH | O_CLOEXEC)});
    walk(path);
}

void PathWalk::go_to_sibling(const std::filesystem::path& name) {
    if (error_ == 0) move_to(std::move(folder_));
    else if (error_ == ENOENT) error_ = 0;
    walk(name);
}

Result<File> PathWalk::open(const std::filesystem::path& name, int flags) const {
    Descriptor opened{::open(("/proc/self/fd/" + std::to_string(file())).c_str(), flags | O_CLOEXEC)};
    if (const int error = errno; !opened.valid()) return io_failure("read " + name.string(), error);
    return File{std::move(opened), name, User::caller};
}

bool PathWalk::may_link_owners_read() const { return may_link_owners_pass_ && may_link_owners(S_IROTH); }

bool PathWalk::may_be_changed_by(uid_t user) const {
    return has_shared_folder_ || std::ranges::contains(owners_, user) || status_.st_uid == user || is_shared(status_);
}

void PathWalk::walk(const std::filesystem::path& path) {
    for (const auto& name : path) {
        if (error_ != 0) return;
        if (name == "/") move_to(Descriptor{::open("/", O_PATH | O_CLOEXEC)});
        else step(name.empty() ? "." : name);
    }
}

void PathWalk::step(const std::filesystem::path& name) {
    may_link_owners_pass_ = may_link_owners_pass_ && may_link_owners(S_IXOTH);
    Descriptor next{::openat(file_.get(), name.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC)};
    struct stat status{};
    if (!next.valid() || ::fstat(next.get(), &status) != 0) error_ = errno;
    // In a folder with the sticky bit, such as /tmp, an entry can be replaced only by its owner or the folder's owner.
    const bool is_stuck = (status_.st_mode & S_ISVTX) != 0 && error_ == 0 && !is_other_user(status.st_uid) &&
                          !is_other_user(status_.st_uid);
    if (is_writable_by_others(status_) && !is_stuck) is_redirectable_ = true;
    owners_.push_back(status_.st_uid);
    if ((status_.st_mode & S_ISVTX) != 0 && error_ == 0) owners_.push_back(status.st_uid);
    else if (is_shared(status_)) has_shared_folder_ = true;
    if (error_ != 0) return;
    if (!S_ISDIR(status.st_mode) && status.st_nlink > 1) add_link_owner(status_.st_uid);
    if (S_ISLNK(status.st_mode)) follow(next, status, name);
    else move_to(std::move(next));
}

void PathWalk::follow(const Descriptor& link, const struct stat& status, const std::filesystem::path& name) {
    constexpr int links_max = 40;  // as in Linux
    struct statfs system{};
    // Magic links such as /proc/PID/fd/1 do not contain a real path, and their mode does not show who may follow them.
    const bool is_magic = ::fstatfs(link.get(), &system) == 0 && system.f_type == PROC_SUPER_MAGIC;
    if (is_magic && !link_owners_.empty()) may_link_owners_pass_ = false;
    add_link_owner(status.st_uid);
    if (is_magic) return move_to(Descriptor{::openat(file_.get(), name.c_str(), O_PATH | O_CLOEXEC)});
    std::array<char, PATH_MAX + 1> target{};
    if (++links_ > links_max) error_ = ELOOP;
    else if (::readlinkat(link.get(), "", target.data(), PATH_MAX) < 0) error_ = errno;
    walk(target.data());
}

void PathWalk::add_link_owner(uid_t uid) {
    if (is_other_user(uid) && std::ranges::count(link_owners_, uid, &Account::uid) == 0)
        link_owners_.push_back(Account::of(uid, no_group));
}

void PathWalk::move_to(Descriptor file) {
    if (!file.valid() || ::fstat(file.get(), &status_) != 0) error_ = errno;
    else folder_ = std::exchange(file_, std::move(file));
}

/// @param access  S_IROTH or S_IXOTH
bool PathWalk::may_link_owners(mode_t access) const {
    return std::ranges::all_of(link_owners_, [&](const Account& user) {
        if (user.uid == status_.st_uid) return true;  // the owner can always gain access with chmod
        const bool is_member = std::ranges::count(user.groups, status_.st_gid) > 0;
        return (status_.st_mode & (is_member ? access << 3U : access)) != 0 && !has_access_list(file_.get());
    });
}

}  // namespace anel
