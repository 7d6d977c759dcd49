#include "common/files/users/privilege.hpp"

#include <fcntl.h>
#include <linux/capability.h>
#include <sys/prctl.h>
#include <sys/syscall.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <climits>
#include <format>
#include <list>
#include <mutex>
#include <optional>

#include "common/base/assert.hpp"
#include "common/files/data_folder/folders.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/system_calls.hpp"
#include "common/files/users/path_walk.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/files/users/permissions.hpp"

namespace anel {
namespace {

namespace fs = std::filesystem;

// --- the credentials of a thread -----------------------------------------------------------------

using Capabilities = std::array<__user_cap_data_struct, _LINUX_CAPABILITY_U32S_3>;

struct Credentials {
    Account account;
    Capabilities capabilities{};
    [[nodiscard]] bool has(unsigned capability) const {
        return (capabilities[0].effective & CAP_TO_MASK(capability)) != 0;
    }
};

long call_with(long call, Capabilities& capabilities) {
    __user_cap_header_struct header{.version = _LINUX_CAPABILITY_VERSION_3, .pid = 0};
    return ::syscall(call, &header, capabilities.data());
}

Credentials own_credentials() {
    Credentials own{{::geteuid(), ::getegid()}};
    auto& groups = own.account.groups;
    groups.resize(static_cast<std::size_t>(::getgroups(0, nullptr)));
    groups.resize(static_cast<std::size_t>(::getgroups(static_cast<int>(groups.size()), groups.data())));
    call_with(SYS_capget, own.capabilities);
    return own;
}

/// Sets this thread's effective ids. setfsuid() is not enough, because access to some /proc files depends on the
/// effective ids. The real uid is unchanged, so the user that we switch to cannot trace or signal this process. We use
/// raw system calls because glibc's wrappers affect all threads.
/// @return 0, or the errno of the first step that failed
int take(Credentials wanted) {
#ifdef SYS_setresuid32
    constexpr long set_groups = SYS_setgroups32, set_gids = SYS_setresgid32, set_uids = SYS_setresuid32;
#else
    constexpr long set_groups = SYS_setgroups, set_gids = SYS_setresgid, set_uids = SYS_setresuid;
#endif
    int error = 0;
    const auto check = [&](long result) { error = error == 0 && result != 0 ? errno : error; };
    int death_signal = 0;  // saved and restored, because changing ids clears the parent-death signal
    ::prctl(PR_GET_PDEATHSIG, &death_signal);
    auto all = wanted.capabilities;
    for (auto& sets : all) sets.effective = sets.permitted;
    const auto& [uid, gid, groups] = wanted.account;
    check(call_with(SYS_capset, all));
    check(::syscall(set_uids, -1L, long{uid}, -1L));
    check(call_with(SYS_capset, all));  // the previous call cleared the capabilities
    check(::syscall(set_gids, -1L, long{gid}, -1L));
    check(::syscall(set_groups, groups.size(), groups.data()));
    check(call_with(SYS_capset, wanted.capabilities));
    if (death_signal != 0) ::prctl(PR_SET_PDEATHSIG, death_signal);
    return error;
}

// --- the folders of this process -----------------------------------------------------------------

/// A registered folder: either the data folder or a folder from add_target_folder().
struct Place {
    std::string name;  ///< as given by the caller, without a trailing slash
    bool is_target = false;
    bool is_guarded = false;  ///< another user can modify the folder or its path
    uid_t user = 0;           ///< the owner of the data folder
    /// A descriptor for the folder, which is invalid if the folder does not exist yet. If the folder is replaced, the
    /// same descriptor number is reused.
    Descriptor pinned{};
};

struct Guard {
    Credentials caller;
    std::optional<Credentials> owner{};  ///< the data folder's owner; unset if we did not switch users
    std::list<Place> places{};
    std::mutex pinning{};
};

Guard* guard = nullptr;  ///< null if the process is unprivileged
thread_local User current_user = User::owner;

void apply_permissions() {
    if (guard == nullptr || !guard->owner) return;
    const int error = errno;
    const int failed = take(current_user == User::caller ? guard->caller : *guard->owner);
    ANEL_ASSERT(failed == 0);
    errno = error;
}

/// Returns the innermost registered folder that contains the path.
Place* place_of(std::string_view path) {
    Place* found = nullptr;
    if (guard == nullptr) return found;
    for (auto& place : guard->places) {
        const auto size = place.name.size();
        if (!path.starts_with(place.name) || (path.size() > size && path[size] != '/')) continue;
        if (found == nullptr || size > found->name.size()) found = &place;
    }
    return found;
}

std::string name_of_place(const fs::path& folder) {
    auto name = folder.string();
    while (name.size() > 1 && name.ends_with('/')) name.pop_back();
    return name;
}

/// Returns the path relative to its registered folder.
std::string below(const Place& place, std::string_view path) {
    const auto begin = path.find_first_not_of('/', place.name.size());
    return begin == path.npos ? "." : std::string{path.substr(begin)};
}

/// Determines who owns a data folder. Returns the status of `.anel` if it exists, and of the data folder otherwise.
struct stat owner_of(const PathWalk& folder) {
    struct stat status{};
    if (folder.error() != 0) {
        status.st_uid = guard->caller.account.uid;
        return status;
    }
    const Descriptor anel{::openat(folder.file(), ledger_folder, O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)};
    if (::fstat(anel.get(), &status) != 0) return folder.status();
    // If `.anel` contains no ledger, it could be an unrelated folder that was renamed, so its owner is not trusted. The
    // exception is a data folder that root owns, where switching to any other user only drops privileges.
    const bool is_user_below_root = folder.status().st_uid == 0 && status.st_uid != 0;
    return ledger_owner(anel.get()) || is_user_below_root ? status : folder.status();
}

/// Fails if the path goes through a link that another user owns, unless that user also owns the destination. This stops
/// users from redirecting root to files that are not theirs.
/// @param user  the user whose permissions will be used at the destination
Result<void> check_links(const PathWalk& walk, const fs::path& path, std::optional<uid_t> user = std::nullopt) {
    for (const auto& [uid, gid, groups] : walk.link_owners()) {
        if (uid == walk.status().st_uid && uid == user.value_or(uid) && walk.may_link_owners_read()) continue;
        return unusable(std::format("{} contains a symbolic link owned by uid {} whose target has a different owner",
                                    path.string(), uid),
                        "if this is intended, specify the link's target instead");
    }
    return {};
}

bool is_same_folder(const struct stat& one, int other) {
    struct stat status{};
    return ::fstat(other, &status) == 0 && status.st_dev == one.st_dev && status.st_ino == one.st_ino;
}

/// Returns a descriptor for the folder, reopening it if it has been replaced, for example by a restore. Returns -1 and
/// sets errno on failure.
int pin(Place& place) {
    const std::lock_guard lock{guard->pinning};
    const auto is_pinned = [&] {
        struct stat named{};
        return ::stat(place.name.c_str(), &named) == 0 && is_same_folder(named, place.pinned.get());
    };
    if (is_pinned()) return place.pinned.get();
    const PermissionScope caller{User::caller};
    if (is_pinned()) return place.pinned.get();
    const PathWalk walk{place.name};
    const auto user = place.is_target ? std::nullopt : std::optional{place.user};
    const bool is_trusted = check_links(walk, place.name, user) && (!user || owner_of(walk).st_uid == *user);
    if (walk.error() != 0 || !is_trusted) {
        errno = walk.error() != 0 ? walk.error() : EACCES;
        return -1;
    }
    if (place.pinned.valid()) return ::dup3(walk.file(), place.pinned.get(), O_CLOEXEC);
    place.pinned = Descriptor{::fcntl(walk.file(), F_DUPFD_CLOEXEC, 0)};
    return place.pinned.get();
}

void add_place(const PathWalk& walk, Place place) {
    place.is_guarded = place.is_guarded || walk.is_redirectable() || is_writable_by_others(walk.status());
    if (walk.error() == 0) place.pinned = Descriptor{::fcntl(walk.file(), F_DUPFD_CLOEXEC, 0)};
    // Lookups use the first match. Put the data folder first, so that it is never treated as a target even if it is
    // also registered as one.
    guard->places.insert(place.is_target ? guard->places.end() : guard->places.begin(), std::move(place));
}

/// Returns the credentials for acting as the folder's owner. If we cannot switch to that user, fails if our privileges
/// would let us write the user's files anyway, and returns nullopt otherwise.
Result<std::optional<Credentials>> credentials_for(const struct stat& owned, const fs::path& folder) {
    // Never switch to the root group. A folder often still belongs to that group, because `chown USER` changes only the
    // owner.
    Credentials owner{Account::of(owned.st_uid, owned.st_gid == 0 ? no_group : owned.st_gid),
                      guard->caller.capabilities};
    // Keep only two capabilities, neither of which grants access to files. They let a node bind ports below 1024, and
    // let commands use ext4's reserved blocks.
    owner.capabilities[0].effective &= CAP_TO_MASK(CAP_NET_BIND_SERVICE) | CAP_TO_MASK(CAP_SYS_RESOURCE);
    owner.capabilities[1].effective = 0;
    const int error = take(owner);
    // Switch back to our own ids. Errors can be ignored, because a step fails here only if it also failed above and so
    // changed nothing.
    static_cast<void>(take(guard->caller));
    if (error == 0) return owner;
    // EINVAL means that the user is not mapped in this namespace, so our capabilities do not apply to their files.
    if (error == EINVAL || !guard->caller.has(CAP_DAC_OVERRIDE)) return std::nullopt;
    return unusable(
        std::format("{} belongs to uid {}, and this process cannot switch to that user", folder.string(), owned.st_uid),
        "run it as that user, or give it the capabilities SETUID and SETGID");
}

int open_without_links(int folder, std::string_view name, int flags, mode_t mode) {
    if (const auto slash = name.find('/'); slash != name.npos) {
        const std::string first{name.substr(0, slash)};
        const auto rest = name.substr(std::min(name.find_first_not_of('/', slash), name.size()));
        const Descriptor inner{::openat(folder, first.c_str(), O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)};
        return inner.valid() ? open_without_links(inner.get(), rest.empty() ? "." : rest, flags, mode) : -1;
    }
    while (true) {
        const int fd = ::openat(folder, std::string{name}.c_str(), flags | O_NOFOLLOW | O_NONBLOCK, mode);
        if (fd >= 0 || errno != EWOULDBLOCK || (flags & O_NONBLOCK) != 0) return fd;
        env().sleep(std::chrono::milliseconds{1});  // wait for File::is_sole_opener() to release its lease
    }
}

}  // namespace

PrivilegeGuard::PrivilegeGuard() {
    ANEL_ASSERT(guard == nullptr);
    auto own = own_credentials();
    if (own.account.uid == 0 || own.has(CAP_DAC_OVERRIDE) || own.has(CAP_DAC_READ_SEARCH))
        guard = new Guard{std::move(own)};
}

PrivilegeGuard::~PrivilegeGuard() {
    leave_data_folder();
    delete std::exchange(guard, nullptr);
}

Result<void> enter_data_folder(const fs::path& folder) {
    if (guard == nullptr || (is_in_data_folder() && place_of(folder.native()) != nullptr)) return {};
    if (is_in_data_folder())
        return unusable(std::format("cannot use {} as a second data folder in the same command", folder.string()));
    const PathWalk walk{folder};
    const auto owned = owner_of(walk);
    ANEL_TRY(check_links(walk, folder, walk.error() == 0 ? std::optional{owned.st_uid} : std::nullopt));
    const bool is_of_other = owned.st_uid != guard->caller.account.uid;
    // Never switch to root, even if root owns the folder and our capabilities would allow it.
    if (is_of_other && owned.st_uid != 0) guard->owner = ANEL_TRY(credentials_for(owned, folder));
    add_place(walk, {.name = name_of_place(folder),
                     .is_guarded = is_of_other || is_writable_by_others(owned),
                     .user = owned.st_uid});
    apply_permissions();
    return {};
}

bool is_in_data_folder() { return guard != nullptr && std::ranges::count(guard->places, false, &Place::is_target) > 0; }

void leave_data_folder() {
    if (guard == nullptr) return;
    if (const auto owner = std::exchange(guard->owner, std::nullopt)) {
        const int failed = take(guard->caller);
        ANEL_ASSERT(failed == 0);
    }
    std::erase_if(guard->places, [](const Place& place) { return !place.is_target; });
}

Result<void> add_target_folder(const fs::path& folder) {
    if (guard == nullptr) return {};
    const PermissionScope caller{User::caller};
    const PathWalk walk{folder};
    ANEL_TRY(check_links(walk, folder));
    // Copies get the mode of their source files, which the data folder's owner controls. Do not let that user make the
    // copies writable by others.
    add_to_umask(S_IWGRP | S_IWOTH);
    add_place(walk, {.name = name_of_place(folder), .is_target = true});
    return {};
}

Result<void> add_copy_folder(const fs::path& folder) {
    if (guard == nullptr || std::ranges::contains(guard->places, name_of_place(folder), &Place::name)) return {};
    const PermissionScope caller{User::caller};
    const PathWalk walk{folder};
    if (!guard->owner || owner_of(walk).st_uid != guard->owner->account.uid) return add_target_folder(folder);
    ANEL_TRY(check_links(walk, folder, guard->owner->account.uid));
    add_place(walk, {.name = name_of_place(folder), .is_guarded = true, .user = guard->owner->account.uid});
    return {};
}

Result<fs::path> add_target_file(const fs::path& file) {
    const PermissionScope caller{User::caller};
    constexpr int links_max = 40;  // as in Linux
    auto path = file;
    for (int links = 0; links < links_max; ++links) {
        const Descriptor link{::open(path.c_str(), O_PATH | O_NOFOLLOW | O_CLOEXEC)};
        struct stat status{};
        std::array<char, PATH_MAX + 1> target{};
        if (::fstat(link.get(), &status) != 0 || ::readlinkat(link.get(), "", target.data(), PATH_MAX) < 0) break;
        if (guard != nullptr && status.st_uid != 0 && status.st_uid != guard->caller.account.uid) {
            return unusable(std::format("{} is a symbolic link owned by uid {}", path.string(), status.st_uid),
                            "if this is intended, specify the link's target instead");
        }
        path = path.parent_path() / target.data();
    }
    if (path.has_parent_path()) ANEL_TRY(add_target_folder(path.parent_path()));
    return path;
}

Result<FileStatus> callers_file_status(const fs::path& path) {
    const PermissionScope caller{User::caller};
    if (const auto status = status_at(AT_FDCWD, path.c_str())) return *status;
    const int error = errno;
    return io_failure("stat " + path.string(), error);
}

Result<std::string> read_callers_file(const fs::path& path, std::size_t bytes_max) {
    const PermissionScope caller{User::caller};
    return read_small_file(path, 0, bytes_max);
}

PermissionScope::PermissionScope(User user) : before_{std::exchange(current_user, user)} {
    if (user != before_) apply_permissions();
}

PermissionScope::~PermissionScope() {
    if (std::exchange(current_user, before_) != before_) apply_permissions();
}

void as_caller(const std::function<void()>& job) {
    const PermissionScope scope{User::caller};
    job();
}

User user_for(const fs::path& path) {
    const auto* place = place_of(path.native());
    return place != nullptr && place->is_target ? User::caller : User::owner;
}

fs::path reachable(const fs::path& path) {
    auto* place = place_of(path.native());
    if (place == nullptr || !place->is_guarded) return path;
    // If pin() fails and returns -1, the resulting path does not exist, so any use of it fails.
    return std::format("/proc/self/fd/{}/{}", pin(*place), below(*place, path.native()));
}

int open_guarded(int folder, const char* name, int flags, mode_t mode) {
    if (!refuses_links()) return ::openat(folder, name, flags, mode);
    if (folder != AT_FDCWD) return open_without_links(folder, name, flags, mode);
    auto* place = place_of(name);
    if (place == nullptr || !place->is_guarded) return ::openat(folder, name, flags, mode);
    const int pinned = pin(*place);
    return pinned < 0 ? -1 : open_without_links(pinned, below(*place, name), flags, mode);
}

int mkdir_guarded(const fs::path& path, mode_t mode) {
    const fs::path folder = name_of_place(path);
    const bool is_pinned = folder.native().starts_with("/proc/self/fd/");  // the path came from reachable()
    if (!refuses_links() || is_pinned || !folder.has_filename()) return ::mkdir(path.c_str(), mode);
    const PathWalk parent{folder.has_parent_path() ? folder.parent_path() : "."};
    if (parent.error() == 0 && check_links(parent, folder))
        return ::mkdirat(parent.file(), folder.filename().c_str(), mode);
    errno = parent.error() != 0 ? parent.error() : EACCES;
    return -1;
}

bool refuses_links() { return guard != nullptr && std::ranges::any_of(guard->places, &Place::is_guarded); }

std::optional<uid_t> ledger_owner(int folder) {
    struct stat own{};
    struct stat ledger{};
    const bool has_ledger = ::fstat(folder, &own) == 0 &&
                            ::fstatat(folder, "ledger", &ledger, AT_SYMLINK_NOFOLLOW) == 0 && S_ISREG(ledger.st_mode) &&
                            ledger.st_uid == own.st_uid;
    return has_ledger ? std::optional{own.st_uid} : std::nullopt;
}

bool may_be_planted(const Handle& entry, const Handle& folder) {
    if (!refuses_links()) return false;
    const auto own = entry.status();
    const auto parent = folder.status();
    if (!own || !parent) return true;
    const PermissionScope scope{entry.user()};
    return parent->owner != 0 && own->owner != parent->owner && (own->mode & S_IROTH) == 0 &&
           ledger_owner(entry.fd()) != own->owner;
}

void add_to_umask(mode_t permissions) { ::umask(::umask(0777) | permissions); }

void restrict_umask_to(const fs::path& data_folder) {
    const PermissionScope scope{user_for(data_folder)};
    struct stat folder{};
    const bool has_folder = ::stat(reachable(data_folder).c_str(), &folder) == 0;
    if (has_folder && (folder.st_mode & S_IXOTH) != 0 && may_others_read(data_folder)) return;
    struct stat output = folder;  // the fallback if the output is missing
    ::stat(reachable(data_folder / "output.txt").c_str(), &output);
    const gid_t group = guard != nullptr ? guard->caller.account.gid : ::getegid();
    const bool may_group_read =
        (folder.st_mode & S_IXGRP) != 0 && (output.st_mode & S_IRGRP) != 0 && folder.st_gid == group;
    add_to_umask(may_group_read ? S_IRWXO : S_IRWXO | S_IRWXG);
}

}  // namespace anel
