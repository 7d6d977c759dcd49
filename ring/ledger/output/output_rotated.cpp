// Locates the text of a rotated file, in either a plain file or an archive.
//
// Compression creates the archive before it deletes the plain file. By looking for the plain file first and then the
// archive, a reader is guaranteed to find one of them.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

Result<File> OutputReader::open_rotated(const std::string& file, int access) const {
    const bool is_special = !data_.find(file).value_or(FileStatus{.mode = S_IFREG}).is_regular();
    if (!writable_)
        return is_special ? modified_externally(std::format("{} is not a regular file", file), "move it away")
                          : data_.open_file(file);
    // A restored file may belong to another user. An unreadable file must not stop a node, so treat it as deleted.
    const auto readable = data_.check_access(file, R_OK);
    if (is_special || (!readable && readable.error().error_number == EACCES)) return File{};
    auto found = data_.open_file(file, access);
    return found ? std::move(found) : data_.open_file(file);
}

Result<OutputReader::OpenFile> OutputReader::open_text(std::uint64_t number) const {
    OpenFile plain;
    if (ANEL_TRY(is_expired(number))) return plain;
    plain.handle = ANEL_TRY(open_rotated(rotated_name(number), O_RDWR));
    if (plain.handle.valid()) {
        // Prefer the archive if the plain file was deleted or is too short, for example because `unzstd` is still
        // writing it.
        const auto status = ANEL_TRY(plain.handle.status());
        if (status.link_count > 0 && status.bytes >= bytes_of_file(number)) return plain;
    }
    OpenFile archive;
    archive.handle = ANEL_TRY(open_rotated(archive_name(number), O_RDONLY));
    if (!archive.handle.valid()) return plain;
    archive.archive = WhichArchive{.number = number,
                                   .identity = ANEL_TRY(archive.handle.identity()),
                                   .bytes = ANEL_TRY(archive.handle.status()).bytes};
    if (!plain.handle.valid()) return archive;
    auto* reader = ANEL_TRY(unpacker_of(archive));
    const bool is_complete = ANEL_TRY(reader->is_complete(archive.handle));
    return std::move(is_complete ? archive : plain);
}

Result<ArchiveReader*> OutputReader::unpacker_of(const OpenFile& file) const {
    const auto& wanted = *file.archive;
    if (!unpacker_ || unpacked_ != wanted) {
        unpacker_ = ANEL_TRY(ArchiveReader::open(file.handle, bytes_of_file(wanted.number)));
        unpacked_ = wanted;
    }
    return &*unpacker_;
}

Result<std::size_t> OutputReader::read_file(std::uint64_t number, std::span<std::byte> into, std::uint64_t at) const {
    const auto* file = ANEL_TRY(opened(number));
    if (file == nullptr || !file->handle.valid()) return 0;
    if (file->archive) return ANEL_TRY(unpacker_of(*file))->read(file->handle, into, at);
    return file->handle.read(into, at);
}

Result<std::optional<std::uint64_t>> OutputReader::size_of(const OutputFile& file) const {
    if (const auto end = ANEL_TRY(archive_end(file))) return std::optional{end->text_bytes};
    const auto found = open_.find(file.number);
    if (found == open_.end()) return std::optional<std::uint64_t>{};
    const auto status = ANEL_TRY(found->second.handle.status());
    return std::optional{status.bytes};
}

Result<std::optional<ArchiveEnd>> OutputReader::archive_end(const OutputFile& file) const {
    const auto* found = ANEL_TRY(opened(file.number));
    if (found == nullptr || !found->archive) return std::nullopt;
    auto* reader = ANEL_TRY(unpacker_of(*found));
    return ANEL_TRY(reader->end(found->handle));
}

std::optional<File> OutputReader::archive_of(const OutputFile& file) const {
    const auto* found = opened(file.number).value_or(nullptr);
    return found != nullptr && found->archive ? std::optional{found->handle} : std::nullopt;
}

std::string OutputReader::name_of(const OutputFile& file) const {
    if (file.number >= newest().number) return output_name;
    return archive_of(file) ? archive_name(file.number) : rotated_name(file.number);
}

Result<bool> OutputReader::is_expired(std::uint64_t file) const {
    if (manifest_.is_trimmed(file)) return true;
    if (file >= newest().number || data_.find(index_name(file))) return false;
    // The index is missing either because retention deleted it or because no checkpoint has created it yet. Retention
    // deletes files in order and leaves a `<number>.last` marker, so look for a marker with this number or a higher
    // one.
    const auto folder = ANEL_TRY(anel_.open_folder(index_folder));
    if (!folder.valid()) return false;
    const auto names = ANEL_TRY(folder.names());
    return std::ranges::any_of(names, [&](std::string_view name) {
        return name.ends_with(last_ending) && parse_number(take_until('.', name)) >= file;
    });
}

Result<bool> OutputReader::is_removed(const OutputFile& file) const {
    if (file.number >= newest().number) return false;
    if (manifest_.is_trimmed(file.number)) return true;
    for (const auto& one : {rotated_name(file.number), archive_name(file.number)}) {
        if (ANEL_TRY(data_.look_up(one))) return is_expired(file.number);  // a dangling symlink counts as removed
    }
    return true;
}

}  // namespace anel
