#include "features/reading/reader_names.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <functional>

#include "common/files/durable_file.hpp"
#include "common/files/mapped_page.hpp"
#include "common/files/privilege.hpp"
#include "common/protocol/certificate.hpp"

namespace anel {
namespace {

constexpr const char* readers_folder = "readers";
constexpr const char* readers_path = ".anel/readers";
constexpr std::size_t sequence_counter = 0;
constexpr std::size_t key_offset = 8;
constexpr std::size_t key_bytes = 40;
constexpr std::size_t round_counter = 7;
constexpr std::size_t backup_offset = 64;
constexpr std::size_t backup_bytes = 1024;  ///< the path serves only to name the backup in messages

std::string reader_file(const std::string& name) { return fmt::format("{}/{}", readers_folder, name); }
std::string reader_path(const std::string& name) { return fmt::format("{}/{}", readers_path, name); }

/// Returns an invalid descriptor if no reader has ever been created.
Result<Descriptor> open_readers(const Folders& folders) {
    return open_existing(folders.anel.get(), readers_folder, O_RDONLY | O_DIRECTORY);
}

/// Returns an invalid descriptor if the reader does not exist. O_NONBLOCK prevents a FIFO from blocking the caller.
Result<Descriptor> open_reader(const Folders& folders, const std::string& name, int access) {
    return open_existing(folders.anel.get(), reader_file(name), access | O_NOFOLLOW | O_NONBLOCK);
}

/// Returns nullopt if the file is truncated, because accessing its mapping would crash the process.
Result<std::optional<MappedPage>> map_reader(int fd, const std::string& name, bool writable) {
    const auto status = ANEL_TRY(status_of(fd, reader_path(name)));
    if (!status.is_regular || status.bytes < MappedPage::bytes) return std::nullopt;
    return ANEL_TRY(MappedPage::map(fd, writable, reader_path(name)));
}

Result<MappedPage> map_to_commit(int fd, const std::string& name) {
    if (auto page = ANEL_TRY(map_reader(fd, name, true))) return std::move(*page);
    return failure(ErrorCode::modified_externally, fmt::format("{} is damaged", reader_path(name)),
                   fmt::format("run anel reader remove {}, and restart the reader", name));
}

Result<ReaderName> read_reader(int fd, const std::string& name) {
    const auto page = ANEL_TRY(map_reader(fd, name, false));
    if (!page) return ReaderName{name, {}, {}};
    Bytes bytes(backup_offset + backup_bytes);
    ANEL_TRY(read_at(fd, bytes, 0, reader_path(name)));
    const auto text_at = [&](std::size_t offset, std::size_t size) {
        const auto field = as_text(bytes).substr(offset, size);
        return std::string{field.substr(0, field.find('\0'))};
    };
    return ReaderName{name,
                      {page->load(sequence_counter)},
                      text_at(key_offset, key_bytes),
                      text_at(backup_offset, backup_bytes),
                      {page->load(round_counter)}};
}

/// After a failed sync, Linux marks the page as clean and the next sync skips it. To dirty the page again, this first
/// rewrites a zero byte near the cursor.
Result<void> sync_cursor(int fd, const std::string& name) {
    ANEL_TRY(write_all(fd, {Bytes(1)}, key_offset + key_bytes, "reader.write", reader_path(name)));
    if (sys::fdatasync(fd) != 0) return io_failure(fmt::format("sync {}", reader_path(name)), errno);
    return {};
}

/// Grants write access to everyone who can write to the folder. Retention writes to a reader's file, and may run as a
/// different user.
void share_with_writers(int fd, int folder) {
    struct stat own{};
    struct stat above{};
    if (::fstat(fd, &own) != 0 || ::fstat(folder, &above) != 0) return;
    const mode_t permissions = ::fchown(fd, own.st_uid, above.st_gid) == 0 ? S_IWGRP | S_IWOTH : S_IWOTH;
    ::fchmod(fd, own.st_mode | (above.st_mode & permissions));
}

enum class Cursors { unsynced, durable };

Result<std::vector<ReaderName>> read_readers(const Folders& folders, Cursors cursors) {
    std::vector<ReaderName> readers;
    const auto folder = ANEL_TRY(open_readers(folders));
    if (!folder.valid()) return readers;
    auto names = ANEL_TRY(list_names(folder.get(), readers_path));
    std::ranges::sort(names);
    const int access = cursors == Cursors::durable ? O_RDWR : O_RDONLY;
    for (const auto& name : names) {
        const auto fd = is_client_name(name) ? ANEL_TRY(open_reader(folders, name, access)) : Descriptor{};
        if (!fd.valid()) continue;
        // Read before syncing, so that the cursor on disk is at least as new as the one we return.
        readers.push_back(ANEL_TRY(read_reader(fd.get(), name)));
        if (cursors == Cursors::durable) ANEL_TRY(sync_cursor(fd.get(), name));
    }
    if (cursors == Cursors::durable) ANEL_TRY(fsync_folder(folder.get(), readers_path));
    return readers;
}

}  // namespace

Result<std::vector<ReaderName>> list_readers(const Folders& folders) {
    return read_readers(folders, Cursors::unsynced);
}

Result<std::vector<ReaderName>> list_durable_readers(const Folders& folders) {
    return read_readers(folders, Cursors::durable);
}

Result<std::optional<ReaderName>> find_reader(const Folders& folders, const std::string& name) {
    const auto fd = ANEL_TRY(open_reader(folders, name, O_RDONLY));
    if (!fd.valid()) return std::nullopt;
    return ANEL_TRY(read_reader(fd.get(), name));
}

Result<void> make_reader(const Folders& folders, const ReaderName& reader) {
    const auto folder = ANEL_TRY(make_folder(folders, folders.anel.get(), readers_folder));
    share_with_writers(folder.get(), folders.anel.get());
    auto file = ANEL_TRY(NewFile::create(folder.get(), {.kind = "reader", .what = reader_path(reader.name)}));
    write_in_place(file.fd());
    share_with_writers(file.fd(), folder.get());
    Bytes page(MappedPage::bytes);
    std::memcpy(page.data(), &reader.committed_to.value, sizeof reader.committed_to.value);
    std::memcpy(page.data() + key_offset, reader.key.data(), std::min(reader.key.size(), key_bytes));
    std::memcpy(page.data() + round_counter * sizeof(Round), &reader.round.value, sizeof(Round));
    std::memcpy(page.data() + backup_offset, reader.backup.data(), std::min(reader.backup.size(), backup_bytes));
    ANEL_TRY(file.append({page}));
    ANEL_TRY(file.publish(reader.name));
    return {};
}

Result<void> sync_reader_names(const Folders& folders) {
    const auto folder = ANEL_TRY(open_readers(folders));
    return folder.valid() ? fsync_folder(folder.get(), readers_path) : Result<void>{};
}

Result<std::optional<Sequence>> raise_reader(const Folders& folders, const std::string& name, Sequence committed_to,
                                             Round round) {
    const auto fd = ANEL_TRY(open_reader(folders, name, O_RDWR));
    if (!fd.valid()) return std::nullopt;
    auto page = ANEL_TRY(map_to_commit(fd.get(), name));
    ANEL_TRY(page.raise(sequence_counter, committed_to.value));
    if (round.value != 0) ANEL_TRY(page.raise(round_counter, round.value));
    return Sequence{page.load(sequence_counter)};
}

Result<std::optional<Sequence>> lower_reader(const Folders& folders, const std::string& name, Sequence committed_to) {
    const auto fd = ANEL_TRY(open_reader(folders, name, O_RDWR));
    if (!fd.valid()) return std::nullopt;
    auto page = ANEL_TRY(map_to_commit(fd.get(), name));
    if (const Sequence current{page.load(sequence_counter)}; current <= committed_to) return current;
    ANEL_TRY(page.store(sequence_counter, committed_to.value));
    ANEL_TRY(sync_cursor(fd.get(), name));
    return committed_to;
}

Result<bool> remove_reader(const Folders& folders, const std::string& name) {
    const auto folder = ANEL_TRY(open_readers(folders));
    if (!folder.valid()) return false;
    if (sys::unlink(folder.get(), name.c_str()) != 0) {
        if (errno == ENOENT) return false;
        return io_failure("remove " + reader_path(name), errno);
    }
    ANEL_TRY(fsync_folder(folder.get(), readers_path));
    return true;
}

Result<void> copy_readers(const Folders& from, const Folders& to, Sequence end, bool with_holds) {
    auto readers = ANEL_TRY(list_readers(from));
    if (!with_holds) std::erase_if(readers, std::mem_fn(&ReaderName::is_hold));
    const PermissionsFor writing{to.path};
    for (auto& reader : readers) {
        reader.committed_to = std::min(reader.committed_to, end);
        ANEL_TRY(make_reader(to, reader));
    }
    return {};
}

}  // namespace anel
