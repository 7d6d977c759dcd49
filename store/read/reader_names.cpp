#include "store/read/reader_names.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cstring>
#include <format>
#include <functional>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/mapped_page.hpp"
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
constexpr std::size_t generation_counter = (backup_offset + backup_bytes) / sizeof(std::uint64_t);

std::string reader_file(const std::string& name) { return std::format("{}/{}", readers_folder, name); }
std::string reader_path(const std::string& name) { return std::format("{}/{}", readers_path, name); }

/// Returns an invalid handle if no reader has ever been created.
Result<Folder> open_readers(const Folders& folders) { return folders.anel.open_folder(readers_folder); }

/// Returns an invalid handle if the reader does not exist. O_NONBLOCK prevents a FIFO from blocking the caller.
Result<File> open_reader(const Folders& folders, const std::string& name, int access) {
    return folders.anel.open_file(reader_file(name), access | O_NOFOLLOW | O_NONBLOCK);
}

/// Returns nullopt if the file is truncated, because accessing its mapping would crash the process.
Result<std::optional<MappedPage>> map_reader(const File& file, bool writable) {
    const auto status = ANEL_TRY(file.status());
    if (!status.is_regular() || status.bytes < MappedPage::bytes) return std::nullopt;
    return ANEL_TRY(MappedPage::map(file, writable));
}

Result<MappedPage> map_to_commit(const File& file, const std::string& name) {
    if (auto page = ANEL_TRY(map_reader(file, true))) return std::move(*page);
    return failure(ErrorCode::modified_externally, std::format("{} is damaged", reader_path(name)),
                   std::format("run anel reader remove {}, and restart the reader", name));
}

Result<ReaderName> read_reader(const File& file, const std::string& name) {
    const auto page = ANEL_TRY(map_reader(file, false));
    if (!page) return ReaderName{name, {}, {}};
    Bytes bytes(backup_offset + backup_bytes);
    ANEL_TRY(file.read(bytes, 0));
    const auto text_at = [&](std::size_t offset, std::size_t size) {
        const auto field = as_text(bytes).substr(offset, size);
        return std::string{field.substr(0, field.find('\0'))};
    };
    return ReaderName{name,
                      {page->load(sequence_counter)},
                      text_at(key_offset, key_bytes),
                      text_at(backup_offset, backup_bytes),
                      {page->load(round_counter)},
                      page->load(generation_counter)};
}

/// After a failed sync, Linux marks the page as clean and the next sync skips it. To dirty the page again, this first
/// rewrites a zero byte near the cursor.
Result<void> sync_cursor(const File& file) {
    ANEL_TRY(file.write({Bytes(1)}, key_offset + key_bytes, "reader.write"));
    ANEL_TRY(file.sync_data());
    return {};
}

enum class Cursors { unsynced, durable };

Result<std::vector<ReaderName>> read_readers(const Folders& folders, Cursors cursors) {
    std::vector<ReaderName> readers;
    const auto folder = ANEL_TRY(open_readers(folders));
    if (!folder.valid()) return readers;
    auto names = ANEL_TRY(folder.names());
    std::ranges::sort(names);
    const int access = cursors == Cursors::durable ? O_RDWR : O_RDONLY;
    for (const auto& name : names) {
        const auto file = is_client_name(name) ? ANEL_TRY(open_reader(folders, name, access)) : File{};
        if (!file.valid()) continue;
        // Read before syncing, so that the cursor on disk is at least as new as the one we return.
        readers.push_back(ANEL_TRY(read_reader(file, name)));
        if (cursors == Cursors::durable) ANEL_TRY(sync_cursor(file));
    }
    if (cursors == Cursors::durable) ANEL_TRY(folder.sync());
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
    const auto file = ANEL_TRY(open_reader(folders, name, O_RDONLY));
    if (!file.valid()) return std::nullopt;
    return ANEL_TRY(read_reader(file, name));
}

Result<void> make_reader(const Folders& folders, const ReaderName& reader) {
    const auto folder = ANEL_TRY(make_folder(folders, folders.anel, readers_folder));
    // Retention writes to a reader's file, and may run as a different user.
    folder.share_with_writers_of(folders.anel);
    auto file = ANEL_TRY(NewFile::create(folder, {.kind = "reader", .name = reader.name}));
    file.write_in_place();
    file.share_with_writers_of(folder);
    Bytes page(MappedPage::bytes);
    std::memcpy(page.data(), &reader.committed_to.value, sizeof reader.committed_to.value);
    std::memcpy(page.data() + key_offset, reader.key.data(), std::min(reader.key.size(), key_bytes));
    std::memcpy(page.data() + round_counter * sizeof(Round), &reader.round.value, sizeof(Round));
    std::memcpy(page.data() + backup_offset, reader.backup.data(), std::min(reader.backup.size(), backup_bytes));
    std::memcpy(page.data() + generation_counter * sizeof reader.generation, &reader.generation,
                sizeof reader.generation);
    ANEL_TRY(file.append({page}));
    ANEL_TRY(file.publish(reader.name));
    return {};
}

Result<void> sync_reader_names(const Folders& folders) {
    const auto folder = ANEL_TRY(open_readers(folders));
    return folder.valid() ? folder.sync() : Result<void>{};
}

Result<std::optional<Sequence>> raise_reader(const Folders& folders, const std::string& name, Sequence committed_to,
                                             Round round) {
    const auto file = ANEL_TRY(open_reader(folders, name, O_RDWR));
    if (!file.valid()) return std::nullopt;
    auto page = ANEL_TRY(map_to_commit(file, name));
    ANEL_TRY(page.raise(sequence_counter, committed_to.value));
    if (round.value != 0) ANEL_TRY(page.raise(round_counter, round.value));
    return Sequence{page.load(sequence_counter)};
}

Result<std::uint64_t> raise_generation(const Folders& folders, const std::string& name, std::uint64_t generation) {
    const auto file = ANEL_TRY(open_reader(folders, name, O_RDWR));
    if (!file.valid()) return 0;
    auto page = ANEL_TRY(map_to_commit(file, name));
    ANEL_TRY(page.raise(generation_counter, generation));
    return page.load(generation_counter);
}

Result<std::optional<Sequence>> lower_reader(const Folders& folders, const std::string& name, Sequence committed_to) {
    const auto file = ANEL_TRY(open_reader(folders, name, O_RDWR));
    if (!file.valid()) return std::nullopt;
    auto page = ANEL_TRY(map_to_commit(file, name));
    if (const Sequence current{page.load(sequence_counter)}; current <= committed_to) return current;
    ANEL_TRY(page.store(sequence_counter, committed_to.value));
    ANEL_TRY(sync_cursor(file));
    return committed_to;
}

Result<bool> remove_reader(const Folders& folders, const std::string& name) {
    const auto folder = ANEL_TRY(open_readers(folders));
    if (!ANEL_TRY(folder.remove(name))) return false;
    ANEL_TRY(folder.sync());
    return true;
}

Result<void> copy_readers(const Folders& from, const Folders& to, Sequence end, bool with_holds) {
    auto readers = ANEL_TRY(list_readers(from));
    if (!with_holds) std::erase_if(readers, std::mem_fn(&ReaderName::is_hold));
    for (auto& reader : readers) {
        reader.committed_to = std::min(reader.committed_to, end);
        ANEL_TRY(make_reader(to, reader));
    }
    return {};
}

}  // namespace anel
