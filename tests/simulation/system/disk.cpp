#include "tests/simulation/system/disk.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

#include "common/base/assert.hpp"
#include "common/base/descriptor.hpp"

namespace anel::simulation {
namespace {

/// "a/b/c" becomes "a/b" and "c".
std::pair<std::string, std::string> split_path(std::string_view path) {
    const auto slash = path.rfind('/');
    if (slash == std::string_view::npos) return {"", std::string{path}};
    return {std::string{path.substr(0, slash)}, std::string{path.substr(slash + 1)}};
}

std::size_t sectors_for(std::size_t bytes) { return (bytes + SimFile::sector_bytes - 1) / SimFile::sector_bytes; }

/// To be called before these bytes change.
void mark_dirty(SimFile& file, std::size_t begin, std::size_t end) {
    constexpr std::size_t states_max = 3;
    for (auto sector = begin / SimFile::sector_bytes; sector < sectors_for(end); ++sector) {
        const auto [entry, was_clean] = file.dirty.try_emplace(sector);
        if (was_clean) continue;
        if (entry->second.size() == states_max) entry->second.erase(entry->second.begin());
        entry->second.push_back(file.sector(sector));
    }
}

void write_to(SimFile& file, std::size_t offset, std::string_view text) {
    if (text.empty()) return;
    mark_dirty(file, offset, offset + text.size());
    if (file.bytes.size() < offset + text.size()) file.bytes.resize(offset + text.size());
    text.copy(file.bytes.data() + offset, text.size());
    file.room = std::max(file.room, (offset + text.size() + 4095) / 4096 * 4096);
}

/// The dirty sectors that a sync covers.
auto covered_by(const FileCall& call, SimFile& file) {
    const auto end = call.bytes == 0 ? SIZE_MAX : sectors_for(static_cast<std::size_t>(call.offset + call.bytes));
    return std::pair{file.dirty.lower_bound(static_cast<std::size_t>(call.offset) / SimFile::sector_bytes),
                     file.dirty.lower_bound(end)};
}

void store_part(SimFile& file, const FileCall& call) {
    if (!file.changes.empty()) file.stored_names = file.names;
    file.changes.clear();
    const auto [first, end] = covered_by(call, file);
    for (auto entry = first; entry != end; ++entry) file.store_sector(entry->first);
    file.dirty.erase(first, end);
    file.stored_size = file.bytes.size();
}

bool has_name(int fd) {
    struct stat status{};
    return ::fstat(fd, &status) == 0 && status.st_nlink > 0;
}

void store_tree(SimFile& file) {
    store_part(file, {});
    for (const auto& [name, inner] : file.names) store_tree(*inner);
}

}  // namespace

std::size_t bytes_to_write(const FileCall& call) {
    std::size_t bytes = 0;
    for (const auto& piece : call.pieces) bytes += piece.iov_len;
    return bytes;
}

void SimFile::NameChange::apply(Names& to) const {
    to.erase(from);
    if (file) to[name] = file;
    else to.erase(name);
}

SharedFile SimFile::find(std::string_view path) const {
    const auto slash = path.find('/');
    const auto found = names.find(path.substr(0, slash));
    if (found == names.end()) return nullptr;
    return slash == std::string_view::npos ? found->second : found->second->find(path.substr(slash + 1));
}

bool SimFile::is_stored(std::size_t begin, std::size_t end) const {
    return end <= std::min({stored_size, stored.size(), bytes.size()}) &&
           stored.compare(begin, end - begin, bytes, begin, end - begin) == 0;
}

std::string SimFile::sector(std::size_t number) const {
    std::string text(sector_bytes, '\0');
    if (number * sector_bytes < bytes.size()) bytes.copy(text.data(), sector_bytes, number * sector_bytes);
    return text;
}

std::string SimFile::stored_sector(std::size_t number) const {
    std::string text(sector_bytes, '\0');
    if (number * sector_bytes < stored.size()) stored.copy(text.data(), sector_bytes, number * sector_bytes);
    return text;
}

std::string SimFile::stored_from(std::size_t begin) const {
    auto text = stored.substr(std::min(begin, stored.size()));
    text.resize(std::max(stored_size, begin) - begin);
    return text;
}

void SimFile::refuse_sector(std::size_t number) {
    if (number * sector_bytes >= stored.size()) stuck.insert(number);
}

void SimFile::store_sector(std::size_t number) {
    if (stuck.contains(number)) return;
    stored.resize(std::max(stored.size(), (number + 1) * sector_bytes));
    stored.replace(number * sector_bytes, sector_bytes, sector(number));
}

Disk::Disk(std::filesystem::path root) : path_{std::move(root)}, root_{real_file(AT_FDCWD, path_.c_str())} {}

Disk::~Disk() {
    while (!root_->names.empty()) remove(std::string{root_->names.begin()->first});
}

SharedFile Disk::with_inode(std::uint64_t inode, bool is_folder) {
    auto& known = by_inode_[inode];
    if (auto file = known.lock()) return file;
    auto file = std::make_shared<SimFile>();
    file->identity = ++identities_;
    file->is_folder = is_folder;
    known = file;
    return file;
}

SharedFile Disk::real_file(int fd, const char* name) {
    struct stat status{};
    if (::fstatat(fd, name, &status, AT_EMPTY_PATH) != 0) return nullptr;
    return with_inode(status.st_ino, S_ISDIR(status.st_mode));
}

SharedFile Disk::new_file(int fd, const char* name) {
    struct stat status{};
    if (::fstatat(fd, name, &status, AT_EMPTY_PATH) == 0) by_inode_.erase(status.st_ino);
    return real_file(fd, name);
}

SharedFile Disk::opened(int fd) const {
    if (fd == AT_FDCWD) return root_;
    return fd >= 0 && fd < std::ssize(descriptors_) ? descriptors_[static_cast<std::size_t>(fd)].file : nullptr;
}

SharedFile Disk::subject_of(const FileCall& call) {
    if (call.counter != nullptr)
        return pages_.at(reinterpret_cast<std::uintptr_t>(call.counter) - offset_of_counter(call));
    return opened(call.folder != -1 ? call.folder : call.fd);
}

void Disk::disguise(struct statx& status) {
    status.stx_ino = with_inode(status.stx_ino, S_ISDIR(status.stx_mode))->identity;
    status.stx_btime = {};
    status.stx_btime.tv_sec = static_cast<std::int64_t>(status.stx_ino);
    status.stx_mask |= STATX_BTIME;
}

bool Disk::needs_space(const FileCall& call) {
    const auto file = subject_of(call);
    if (!file) return false;
    const auto offset = static_cast<std::size_t>(call.offset);
    switch (call.kind) {
        case FileCall::open:
            return (call.flags & O_TMPFILE) == O_TMPFILE || ((call.flags & O_CREAT) != 0 && !file->find(call.name));
        case FileCall::make_folder: return !file->find(call.name);
        case FileCall::write: return offset + bytes_to_write(call) > file->room;
        case FileCall::reserve:
        case FileCall::extend: return offset + static_cast<std::size_t>(call.bytes) > file->room;
        default: return false;
    }
}

void Disk::change_name(const FileCall& call, const SharedFile& file) {
    const auto [path, name] = split_path(call.name);
    const auto folder = path.empty() ? opened(call.folder) : real_file(call.folder, path.c_str());
    ANEL_ASSERT(folder != nullptr);
    if (file) file->name = folder->name + "/" + name;
    folder->changes.push_back({name, file, call.from});
    folder->changes.back().apply(folder->names);
}

void Disk::note_move(const FileCall& call) {
    const Move move{opened(call.folder), opened(call.fd), {call.name, real_file(call.fd, call.name), {}}};
    move.from->names.erase(move.change.name);
    move.change.apply(move.to->names);
    moves_.push_back(move);
}

void Disk::store_moves(const SharedFile& folder) {
    std::erase_if(moves_, [&](const Move& move) {
        if (folder && folder != move.from && folder != move.to) return false;
        move.from->stored_names.erase(move.change.name);
        move.change.apply(move.to->stored_names);
        return true;
    });
}

void Disk::note_open(const FileCall& call, int fd) {
    const bool gets_name = (call.flags & O_CREAT) != 0 && !opened(call.folder)->find(call.name);
    const auto file = gets_name || (call.flags & O_TMPFILE) == O_TMPFILE ? new_file(fd, "") : real_file(fd, "");
    descriptors_.resize(std::max(descriptors_.size(), static_cast<std::size_t>(fd) + 1));
    descriptors_[static_cast<std::size_t>(fd)] = {file, file->errors};
    if (gets_name) change_name(call, file);
}

void Disk::fail_sync(const FileCall& call) {
    auto& [file, heard] = descriptors_.at(static_cast<std::size_t>(call.fd));
    if (file->is_folder) return;
    heard = ++file->errors;
    const auto [first, end] = covered_by(call, *file);
    for (auto entry = first; entry != end; ++entry) file->refuse_sector(entry->first);
    file->dirty.erase(first, end);
}

std::int64_t Disk::sync(const FileCall& call) {
    auto& [file, heard] = descriptors_.at(static_cast<std::size_t>(call.fd));
    if (call.kind == FileCall::sync_all) store_tree(*file);
    else if (has_name(call.fd)) store_part(*file, call);
    store_moves(call.kind == FileCall::sync_all ? nullptr : file);
    if (std::exchange(heard, file->errors) == file->errors) return 0;
    errno = EIO;
    return -1;
}

void Disk::append(const std::string& path, std::string_view text) {
    const Descriptor fd{::open((path_.string() + "/" + path).c_str(), O_WRONLY | O_APPEND | O_CLOEXEC)};
    const auto written = ::write(fd.get(), text.data(), text.size());
    ANEL_ASSERT(written == std::ssize(text));
    const auto file = find(path);
    write_to(*file, file->bytes.size(), text);
}

std::int64_t Disk::perform(const FileCall& call, const std::function<std::int64_t()>& make) {
    const auto file = subject_of(call);
    const auto offset = static_cast<std::size_t>(call.offset);
    // tmpfs has nothing to sync, and would only fill the memory that is reserved with zeros.
    if (file && (call.kind == FileCall::sync || call.kind == FileCall::sync_all)) return sync(call);
    if (file && call.kind == FileCall::read_from_disk) return read_from_disk(*file, call);
    if (file && call.kind == FileCall::drop_cache) {
        const auto is_in_range = [&](const SimFile&, std::size_t sector) { return sector >= sectors_for(offset); };
        return evict_from(*file, "/proc/self/fd/" + std::to_string(call.fd), is_in_range) ? 1 : 0;
    }
    if (file && (call.kind == FileCall::reserve || call.kind == FileCall::extend)) {
        const auto end = offset + static_cast<std::size_t>(call.bytes);
        file->room = std::max(file->room, end);
        if (call.kind == FileCall::reserve || end <= file->bytes.size()) return 0;
        file->bytes.resize(end);
        return ::ftruncate(call.fd, static_cast<off_t>(end));
    }
    const auto result = make();
    if (result == -1) return result;
    switch (call.kind) {
        case FileCall::open: note_open(call, static_cast<int>(result)); break;
        case FileCall::make_folder: change_name(call, new_file(call.folder, call.name)); break;
        case FileCall::link:
        case FileCall::rename:
            if (call.kind == FileCall::rename && call.fd >= 0) note_move(call);
            else change_name(call, real_file(call.folder, call.name));
            break;
        case FileCall::unlink: change_name(call, nullptr); break;
        case FileCall::write: {
            auto at = offset;
            for (const auto& piece : call.pieces) {
                write_to(*file, at, {static_cast<const char*>(piece.iov_base), piece.iov_len});
                at += piece.iov_len;
            }
            ANEL_ASSERT(at == offset + static_cast<std::size_t>(result));
            break;
        }
        case FileCall::truncate:
            if (offset < file->bytes.size()) mark_dirty(*file, offset, file->bytes.size());
            file->bytes.resize(offset);
            file->stuck.erase(file->stuck.lower_bound(sectors_for(offset)), file->stuck.end());
            file->room = (offset + 4095) / 4096 * 4096;
            break;
        case FileCall::map: pages_[static_cast<std::uintptr_t>(result)] = file; break;
        case FileCall::exchange:
            if (result == 1) write_to(*file, offset_of_counter(call), {reinterpret_cast<const char*>(call.counter), 8});
            break;
        default: break;
    }
    return result;
}

std::int64_t Disk::write_half(const FileCall& call) {
    const iovec piece{call.pieces.front().iov_base, (call.pieces.front().iov_len + 1) / 2};
    auto part = call;
    part.pieces = {&piece, 1};
    return perform(part, [&] { return ::pwritev(call.fd, &piece, 1, call.offset); });
}

void Disk::set_name(const std::string& path, const SharedFile& file) {
    const auto [above, name] = split_path(path);
    const auto folder = above.empty() ? root_ : find(above);
    const SimFile::NameChange change{name, file, {}};
    change.apply(folder->names);
    change.apply(folder->stored_names);
}

}  // namespace anel::simulation
