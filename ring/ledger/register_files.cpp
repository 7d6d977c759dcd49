#include "ring/ledger/register_files.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <map>

#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/file_lock.hpp"
#include "common/files/files.hpp"
#include "common/files/privilege.hpp"
#include "common/reading/cursor.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

/// How long to wait for an id's lock. A killed node keeps its lock until the kernel has finished cleaning up the
/// process.
constexpr std::chrono::seconds lock_wait_max{2};
constexpr std::chrono::milliseconds lock_retry_interval{5};
constexpr std::size_t file_bytes = 512;
constexpr auto beats_name = "beat";
constexpr off_t beat_bytes_max = 4096;

std::string left_line(Incarnation incarnation) { return fmt::format("left {:016x}\n", incarnation.value); }

/// Whether a node holds the lock. Only write locks count, so a process with read-only access cannot pose as a node.
bool is_locked(int fd) { return is_write_locked(fd, whole_file); }

/// Opens a node's entry. Returns an invalid descriptor if there is none.
Descriptor open_entry(int folder, NodeId node) {
    return Descriptor{
        ::openat(folder, std::to_string(node.value).c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)};
}

Descriptor open_register(const std::filesystem::path& folder) {
    if (!enter_data_folder(folder)) return {};
    return Descriptor{
        open_guarded(AT_FDCWD, (folder / ".anel" / "nodes").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0)};
}

bool has_name(int file, int folder, const std::string& name) {
    const auto status = status_at(file, "");
    return status && status_if_same(folder, name.c_str(), status->inode);
}

/// Locks the entry for a node id. Any process could block an unused id by read-locking its entry, so in that case the
/// entry is replaced with a new file. Returns an invalid descriptor if another process holds the id or is acquiring it.
Result<Descriptor> lock_entry(Descriptor file, int folder, const std::string& name) {
    const auto lock = lock_range(file.get(), LockKind::exclusive, whole_file);
    if (lock == Lock::taken && has_name(file.get(), folder, name)) return file;
    if (lock != Lock::busy || is_locked(file.get())) return Descriptor{};
    const auto anel = ANEL_TRY(open_existing(folder, "..", O_RDONLY | O_DIRECTORY));
    const auto alone = ANEL_TRY(lock_out_other_writers(anel.get()));
    // The other process may release its read lock at any time. Take our own, so that no node can claim the old file
    // while we replace it.
    if (lock_range(file.get(), LockKind::shared, whole_file) != Lock::taken || !has_name(file.get(), folder, name))
        return Descriptor{};
    // Lock the new file before other processes can open it, so that they cannot read-lock it first.
    auto fresh = ANEL_TRY(NewFile::create(folder, {.kind = "node", .what = ".anel/nodes/" + name, .mode = 0600}));
    if (lock_range(fresh.fd(), LockKind::exclusive, whole_file) != Lock::taken) return Descriptor{};
    ::fchmod(fresh.fd(), ANEL_TRY(status_of(file.get(), name)).permissions);
    ANEL_TRY(fresh.replace(name));
    return fresh.release();
}

tl::unexpected<Error> cannot_use(const std::string& path, int error) {
    return failure(error == ENOSPC || error == EDQUOT ? ErrorCode::disk_full : ErrorCode::folder_unusable,
                   fmt::format("{}: {}; a node needs read and write access", path, std::strerror(error)));
}

}  // namespace

Result<RegisterFiles> RegisterFiles::open(const std::filesystem::path& folder) {
    RegisterFiles all;
    all.path_ = (folder / ".anel" / "nodes").string();
    if (::mkdir(reachable(all.path_).c_str(), 0777) != 0 && errno != EEXIST) return cannot_use(all.path_, errno);
    all.folder_ = Descriptor{open_at(AT_FDCWD, all.path_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!all.folder_.valid()) return cannot_use(all.path_, errno);
    all.beats_ = Descriptor{open_at(all.folder_.get(), beats_name, O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0666)};
    if (!all.beats_.valid()) return cannot_use(all.path_ + "/" + beats_name, errno);
    return all;
}

Registrations RegisterFiles::living_in(const std::filesystem::path& folder) {
    RegisterFiles all;
    all.folder_ = open_register(folder);
    return all.folder_.valid() ? all.refresh() : Registrations{};
}

Result<Registrations> RegisterFiles::living_at(int anel) {
    RegisterFiles all;
    all.folder_ = ANEL_TRY(open_existing(anel, "nodes", O_RDONLY | O_DIRECTORY));
    if (!all.folder_.valid()) return Registrations{};
    for (NodeId node{0}; node.value < limits::nodes_max; node = node.next()) {
        all.files_[node.value] = open_entry(all.folder_.get(), node);
        if (!all.files_[node.value].valid() && errno == EACCES)
            return io_failure(fmt::format("open .anel/nodes/{}", node.value), errno);
    }
    return all.refresh();
}

bool RegisterFiles::has_node(const std::filesystem::path& folder) {
    const auto nodes = open_register(folder);
    for (NodeId node{0}; node.value < limits::nodes_max; node = node.next()) {
        const auto file = open_entry(nodes.get(), node);
        if (file.valid() && is_locked(file.get())) return true;
    }
    return false;
}

Result<NodeId> RegisterFiles::take_id(std::optional<NodeId> wanted) {
    const auto until = env().now() + lock_wait_max;
    for (NodeId node = wanted.value_or(NodeId{0}); node.value < limits::nodes_max;) {
        const auto name = std::to_string(node.value);
        Descriptor file{open_at(folder_.get(), name.c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0666)};
        if (!file.valid()) return cannot_use(fmt::format("{}/{}", path_, name), errno);
        file = ANEL_TRY(lock_entry(std::move(file), folder_.get(), name));
        if (file.valid()) {
            // Erase what the last node with this id wrote.
            ANEL_TRY(write(file.get(), node, {}));
            files_[node.value] = std::move(file);
            self_ = node;
            watch_folder();
            return node;
        }
        if (!wanted) {
            node = node.next();
        } else if (env().now() < until) {
            env().sleep(lock_retry_interval);
        } else {
            return failure(ErrorCode::id_taken,
                           fmt::format("id = {}: already used by a running or paused node ({}/{} shows its address)",
                                       name, path_, name),
                           "choose an unused id, or leave it unset to get the lowest free one");
        }
    }
    return failure(ErrorCode::id_taken,
                   fmt::format("{} nodes are already running, which is the maximum", limits::nodes_max),
                   "stop one of them first");
}

void RegisterFiles::watch_folder() {
    watch_ = Descriptor{file_call({.kind = FileCall::watch}, [] { return ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC); })};
    constexpr auto changes = IN_MODIFY | IN_CREATE | IN_DELETE | IN_DELETE_SELF | IN_MOVE | IN_MOVE_SELF;
    if (::inotify_add_watch(watch_.get(), reachable(path_).c_str(), changes) < 0) watch_ = Descriptor{};
}

Result<void> RegisterFiles::write(int fd, NodeId node, std::string text) const {
    text.resize(file_bytes, ' ');
    if (::pwrite(fd, text.data(), text.size(), 0) == static_cast<ssize_t>(text.size())) return {};
    return cannot_use(fmt::format("{}/{}", path_, node.value), errno);
}

bool RegisterFiles::is_in_place() const {
    struct stat own{};
    struct stat there{};
    const auto name = std::to_string(self_->value);
    return ::fstat(files_[self_->value].get(), &own) == 0 &&
           ::stat(reachable(path_ + "/" + name).c_str(), &there) == 0 && own.st_ino == there.st_ino;
}

Result<void> RegisterFiles::register_node(const Registration& own) {
    if (!self_) return {};  // this node has deregistered
    if (!is_in_place()) {
        const auto ledger = std::filesystem::path{path_}.parent_path();
        if (::access(reachable(ledger).c_str(), F_OK) != 0) {
            return modified_externally(fmt::format("{} was removed while the ring was running", ledger.string()),
                                       hints::adopt(ledger.parent_path(), "if it was moved, move it back; otherwise "));
        }
        auto again = ANEL_TRY(open(ledger.parent_path()));
        ANEL_TRY(again.take_id(self_));
        *this = std::move(again);
    }
    const int fd = files_[self_->value].get();
    const auto entry =
        fmt::format("incarnation {:016x}\nnodes {}\nclients {}\nkey {}\nversion {}\nprotocols {}\nend\n",
                    own.incarnation.value, own.nodes, own.clients, own.key, own.version, fmt::join(own.protocols, ","));
    // Skip the write only if the file still contains our entry. The folder may have been restored from a backup while
    // this node was paused.
    std::string there(entry.size(), ' ');
    if (own_ == own && ::pread(fd, there.data(), there.size(), 0) >= 0 && there == entry) return {};
    // A reader may see a half-written entry. Clear the old entry first, so that a half-written entry has no `end` line
    // and is ignored.
    ANEL_TRY(write(fd, *self_, {}));
    ANEL_TRY(write(fd, *self_, entry));
    own_ = own;
    return {};
}

bool RegisterFiles::has_left(NodeId node, Incarnation incarnation) const {
    const auto wanted = left_line(incarnation);
    std::string there(wanted.size(), ' ');
    return ::pread(open_entry(folder_.get(), node).get(), there.data(), there.size(), 0) >= 0 && there == wanted;
}

void RegisterFiles::deregister() {
    // Ignore errors. At worst, other nodes log the wrong reason for this node's exit.
    if (self_ && own_) static_cast<void>(write(files_[self_->value].get(), *self_, left_line(own_->incarnation)));
    own_.reset();
    if (self_) files_[self_->value] = Descriptor{};  // this releases the lock
    self_.reset();
}

std::optional<Registration> RegisterFiles::read(NodeId node) {
    auto& file = files_[node.value];
    if (!file.valid() || !is_locked(file.get())) {
        // Reopen the entry, because it may have been deleted and then recreated by a new node. If we are out of file
        // descriptors, skip the node instead of waiting. It will contact us again.
        file = open_entry(folder_.get(), node);
        if (!file.valid() || !is_locked(file.get())) return std::nullopt;
    }
    std::string text(file_bytes, ' ');
    if (::pread(file.get(), text.data(), text.size(), 0) < 0) return std::nullopt;
    std::map<std::string_view, std::string> values;  // a later release may add lines
    for (std::string_view rest = text; !rest.empty() && !values.contains("end");) {
        auto line = take_until('\n', rest);
        const auto name = take_until(' ', line);
        values[name] = line;
    }
    // A blank entry means that the node has taken the id but is still reading the ledger.
    for (const auto* name : {"incarnation", "nodes", "clients", "key", "end"}) {
        if (!values.contains(name)) return std::nullopt;
    }
    const auto incarnation = parse_hash(values["incarnation"]);
    if (!incarnation) return std::nullopt;
    return Registration{Incarnation{*incarnation}, values["nodes"],
                        values["clients"],         values["key"],
                        values["version"],         parse_numbers(values["protocols"])};
}

const Registrations& RegisterFiles::refresh() {
    known_.clear();
    for (NodeId node{0}; node.value < limits::nodes_max; node = node.next()) {
        auto found = node == self_ ? own_ : read(node);
        if (found) known_.emplace(node, std::move(*found));
    }
    return known_;
}

bool RegisterFiles::take_changes() {
    alignas(inotify_event) std::array<char, 4096> events{};
    bool changed = false;
    for (ssize_t size = 0; (size = ::read(watch_.get(), events.data(), events.size())) > 0;) {
        for (const char* at = events.data(); at < events.data() + size;) {
            const auto* event = reinterpret_cast<const inotify_event*>(at);
            changed = changed || event->len == 0 || std::string_view{event->name} != beats_name;
            at += sizeof(inotify_event) + event->len;
        }
    }
    return changed;
}

/// Signals a heartbeat by changing the size of the `beat` file, which uses no disk space. The modification time would
/// be too coarse, because some file systems round it to whole seconds.
void RegisterFiles::heartbeat() {
    const auto bytes = static_cast<off_t>(beats() + 1) % beat_bytes_max;
    // Ignore errors. At worst, other nodes assume that the ring has stopped, and start a new epoch.
    (void)!::ftruncate(beats_.get(), bytes);
}

std::uint64_t RegisterFiles::beats() const {
    struct stat status{};
    return ::fstat(beats_.get(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
}

}  // namespace anel
