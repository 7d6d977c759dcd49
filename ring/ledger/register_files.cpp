#include "ring/ledger/register_files.hpp"

#include <fcntl.h>
#include <sys/inotify.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <format>
#include <map>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/files/users/permission_scope.hpp"
#include "common/files/users/privilege.hpp"
#include "common/reading/cursor.hpp"
#include "common/text/concat.hpp"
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
constexpr std::string_view left_word = "left ";

std::string left_line(Incarnation incarnation) { return std::format("{}{:016x}\n", left_word, incarnation.value); }

/// Whether a node holds the lock. Only write locks count, so a process with read-only access cannot pose as a node.
bool is_locked(const File& entry) { return is_write_locked(entry, whole_file); }

/// Returns an invalid handle and sets errno if the entry cannot be opened. It does not wait for a free descriptor.
File open_entry(const Folder& folder, NodeId node) {
    const auto name = std::to_string(node.value);
    Descriptor entry{::openat(folder.fd(), name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)};
    return entry.valid() ? File{std::move(entry), folder.path_of(name)} : File{};
}

Folder open_register(const std::filesystem::path& folder) {
    return enter_data_folder(folder) ? Folder::open(folder / ".anel" / "nodes").value_or(Folder{}) : Folder{};
}

bool has_name(const File& file, const Folder& folder, const std::string& name) {
    const auto status = file.status();
    return status && folder.find_same(name, status->inode);
}

/// Locks the entry for a node id. Any process could block an unused id by read-locking its entry, so in that case the
/// entry is replaced with a new file. Returns an invalid handle if another process holds the id or is acquiring it.
Result<File> lock_entry(File file, const Folder& folder, const std::string& name) {
    const auto lock = lock_range(file, LockKind::exclusive, whole_file);
    if (lock == Lock::taken && has_name(file, folder, name)) return file;
    if (lock != Lock::busy || is_locked(file)) return File{};
    const auto anel = ANEL_TRY(folder.open_folder(".."));
    const auto alone = ANEL_TRY(lock_out_other_writers(anel));
    // The other process may release its read lock at any time. Take our own, so that no node can claim the old file
    // while we replace it.
    if (lock_range(file, LockKind::shared, whole_file) != Lock::taken || !has_name(file, folder, name)) return File{};
    // Lock the new file before other processes can open it, so that they cannot read-lock it first.
    auto fresh = ANEL_TRY(NewFile::create(folder, {.kind = "node", .name = name, .mode = 0600}));
    if (lock_range(fresh, LockKind::exclusive, whole_file) != Lock::taken) return File{};
    ::fchmod(fresh.fd(), ANEL_TRY(file.status()).permissions());
    ANEL_TRY(fresh.replace(name));
    return fresh.release();
}

std::unexpected<Error> cannot_use(const std::string& path, int error) {
    return failure(error == ENOSPC || error == EDQUOT ? ErrorCode::disk_full : ErrorCode::folder_unusable,
                   std::format("{}: {}; a node needs read and write access", path, std::strerror(error)));
}

Result<File> open_to_write(const Folder& folder, const std::string& name) {
    auto file = folder.open_file(name, O_RDWR | O_CREAT | O_NOFOLLOW);
    return file ? file : cannot_use(folder.path_of(name), file.error().error_number);
}

}  // namespace

Result<RegisterFiles> RegisterFiles::open(const std::filesystem::path& folder) {
    RegisterFiles all;
    all.path_ = (folder / ".anel" / "nodes").string();
    if (::mkdir(reachable(all.path_).c_str(), 0777) != 0 && errno != EEXIST) return cannot_use(all.path_, errno);
    const auto nodes = Folder::open(all.path_);
    if (!nodes) return cannot_use(all.path_, nodes.error().error_number);
    all.folder_ = *nodes;
    all.beats_ = ANEL_TRY(open_to_write(all.folder_, beats_name));
    return all;
}

Registrations RegisterFiles::living_in(const std::filesystem::path& folder) {
    RegisterFiles all;
    all.folder_ = open_register(folder);
    return all.folder_.valid() ? all.refresh() : Registrations{};
}

bool RegisterFiles::all_have_left(const std::filesystem::path& folder) {
    const auto nodes = open_register(folder);
    bool has_entry = false;
    for (NodeId node{0}; nodes.valid() && node.value < limits::nodes_max; node = node.next()) {
        const auto entry = open_entry(nodes, node);
        if (!entry.valid()) continue;
        Bytes word(left_word.size());
        if (!entry.read(word, 0) || as_text(word) != left_word) return false;
        has_entry = true;
    }
    return has_entry;
}

Result<Registrations> RegisterFiles::living_at(const Folder& anel) {
    RegisterFiles all;
    all.folder_ = ANEL_TRY(anel.open_folder("nodes"));
    if (!all.folder_.valid()) return Registrations{};
    for (NodeId node{0}; node.value < limits::nodes_max; node = node.next()) {
        all.files_[node.value] = open_entry(all.folder_, node);
        if (!all.files_[node.value].valid() && errno == EACCES)
            return io_failure(std::format("open .anel/nodes/{}", node.value), errno);
    }
    return all.refresh();
}

bool RegisterFiles::has_node(const std::filesystem::path& folder) {
    const auto nodes = open_register(folder);
    for (NodeId node{0}; node.value < limits::nodes_max; node = node.next()) {
        const auto file = open_entry(nodes, node);
        if (file.valid() && is_locked(file)) return true;
    }
    return false;
}

Result<NodeId> RegisterFiles::take_id(std::optional<NodeId> wanted) {
    const auto until = env().now() + lock_wait_max;
    for (NodeId node = wanted.value_or(NodeId{0}); node.value < limits::nodes_max;) {
        const auto name = std::to_string(node.value);
        auto file = ANEL_TRY(open_to_write(folder_, name));
        file = ANEL_TRY(lock_entry(std::move(file), folder_, name));
        if (file.valid()) {
            // Erase what the last node with this id wrote.
            ANEL_TRY(write(file, node, {}));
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
                           std::format("id = {}: already used by a running or paused node ({}/{} shows its address)",
                                       name, path_, name),
                           "choose an unused id, or leave it unset to get the lowest free one");
        }
    }
    return failure(ErrorCode::id_taken,
                   std::format("{} nodes are already running, which is the maximum", limits::nodes_max),
                   "stop one of them first");
}

void RegisterFiles::watch_folder() {
    watch_ = Descriptor{file_call({.kind = FileCall::watch}, [] { return ::inotify_init1(IN_NONBLOCK | IN_CLOEXEC); })};
    constexpr auto changes = IN_MODIFY | IN_CREATE | IN_DELETE | IN_DELETE_SELF | IN_MOVE | IN_MOVE_SELF;
    if (::inotify_add_watch(watch_.get(), reachable(path_).c_str(), changes) < 0) watch_ = Descriptor{};
}

Result<void> RegisterFiles::write(const File& handle, NodeId node, std::string text) const {
    text.resize(file_bytes, ' ');
    if (::pwrite(handle.fd(), text.data(), text.size(), 0) == static_cast<ssize_t>(text.size())) return {};
    return cannot_use(std::format("{}/{}", path_, node.value), errno);
}

bool RegisterFiles::is_in_place() const {
    struct stat own{};
    struct stat there{};
    const auto name = std::to_string(self_->value);
    return ::fstat(files_[self_->value].fd(), &own) == 0 &&
           ::stat(reachable(path_ + "/" + name).c_str(), &there) == 0 && own.st_ino == there.st_ino;
}

Result<void> RegisterFiles::register_node(const Registration& own) {
    if (!self_) return {};  // this node has deregistered
    if (!is_in_place()) {
        const auto ledger = std::filesystem::path{path_}.parent_path();
        if (::access(reachable(ledger).c_str(), F_OK) != 0) {
            return modified_externally(std::format("{} was removed while the ring was running", ledger.string()),
                                       hints::adopt(ledger.parent_path(), "if it was moved, move it back; otherwise "));
        }
        auto again = ANEL_TRY(open(ledger.parent_path()));
        ANEL_TRY(again.take_id(self_));
        *this = std::move(again);
    }
    const File& handle = files_[self_->value];
    const auto entry =
        std::format("incarnation {:016x}\nnodes {}\nclients {}\nkey {}\nversion {}\nprotocols {}\nend\n",
                    own.incarnation.value, own.nodes, own.clients, own.key, own.version, join(own.protocols, ","));
    // Skip the write only if the file still contains our entry. The folder may have been restored from a backup while
    // this node was paused.
    std::string there(entry.size(), ' ');
    if (own_ == own && ::pread(handle.fd(), there.data(), there.size(), 0) >= 0 && there == entry) return {};
    // A reader may see a half-written entry. Clear the old entry first, so that a half-written entry has no `end` line
    // and is ignored.
    ANEL_TRY(write(handle, *self_, {}));
    ANEL_TRY(write(handle, *self_, entry));
    own_ = own;
    return {};
}

bool RegisterFiles::has_left(NodeId node, Incarnation incarnation) const {
    const auto wanted = left_line(incarnation);
    std::string there(wanted.size(), ' ');
    return ::pread(open_entry(folder_, node).fd(), there.data(), there.size(), 0) >= 0 && there == wanted;
}

void RegisterFiles::deregister() {
    // Ignore errors. At worst, other nodes log the wrong reason for this node's exit.
    if (self_ && own_) static_cast<void>(write(files_[self_->value], *self_, left_line(own_->incarnation)));
    own_.reset();
    if (self_) files_[self_->value] = {};  // this releases the lock
    self_.reset();
}

std::optional<Registration> RegisterFiles::read(NodeId node) {
    auto& file = files_[node.value];
    if (!file.valid() || !is_locked(file)) {
        // Reopen the entry, because it may have been deleted and then recreated by a new node. If we are out of file
        // descriptors, skip the node instead of waiting. It will contact us again.
        file = open_entry(folder_, node);
        if (!file.valid() || !is_locked(file)) return std::nullopt;
    }
    std::string text(file_bytes, ' ');
    if (::pread(file.fd(), text.data(), text.size(), 0) < 0) return std::nullopt;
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
    (void)!::ftruncate(beats_.fd(), bytes);
}

std::uint64_t RegisterFiles::beats() const {
    struct stat status{};
    return ::fstat(beats_.fd(), &status) == 0 ? static_cast<std::uint64_t>(status.st_size) : 0;
}

}  // namespace anel
