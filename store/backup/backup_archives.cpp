// Replaces a backup's plain rotated file with the archive that the source has made of it since.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <string>

#include "common/files/io/durable_file.hpp"
#include "ring/ledger/output/archive.hpp"
#include "store/backup/backup_steps.hpp"

namespace anel {
namespace {

/// Whether the archive contains exactly the text of the plain file.
Result<bool> is_archive_of(const File& archive, const File& plain) {
    const std::uint64_t bytes = ANEL_TRY(plain.status()).bytes;
    auto reader = ANEL_TRY(ArchiveReader::open(archive, bytes));
    Bytes expected;
    Bytes found;
    for (std::uint64_t at = 0; at < bytes; at += archive_frame_bytes) {
        expected.resize(std::min<std::uint64_t>(archive_frame_bytes, bytes - at));
        found.resize(expected.size());
        if (ANEL_TRY(plain.read(expected, at)) != expected.size() ||
            ANEL_TRY(reader.read(archive, found, at)) != found.size() || as_text(found) != as_text(expected)) {
            return false;
        }
    }
    return reader.is_complete(archive);
}

/// Gives the copy its name only after reading it back. Returns false if it does not match the plain file.
Result<bool> copy_archive(const File& archive, const Folder& data, std::uint64_t number) {
    const auto name = archive_name(number);
    const auto plain = ANEL_TRY(data.open_file(rotated_name(number)));
    // Check the original first, so that a damaged archive is not copied in vain by every update.
    if (!plain.valid() || !is_archive_of(archive, plain).value_or(false)) return false;
    const auto status = ANEL_TRY(archive.status());
    const mode_t mode = status.permissions() | S_IRUSR | S_IWUSR;
    auto copy = ANEL_TRY(NewFile::create(data, {.kind = "backup", .name = name, .mode = mode, .sweeps = false}));
    const auto append = [&](BytesView chunk, std::uint64_t) { return copy.append({chunk}); };
    ANEL_TRY(for_each_chunk(archive.reader(), {0, status.bytes}, append));
    if (!ANEL_TRY(is_archive_of(copy, plain))) return false;
    ANEL_TRY(copy.replace(name));
    return true;
}

}  // namespace

bool has_archive(const Folders& source, std::uint64_t number) {
    return source.data.find(archive_name(number)).has_value();
}

Result<bool> swap_in_archive(const OutputReader& source, const Folders& backup, const OutputFile& file) {
    const auto archive = source.archive_of(file);
    if (!archive) return false;
    const auto& data = backup.data;
    auto copied = copy_archive(*archive, data, file.number);
    // The update may still have room for the new messages, which matter more.
    if (!copied && copied.error().code != ErrorCode::disk_full) return forward_error(copied);
    if (!copied.value_or(false)) return false;
    const auto plain = rotated_name(file.number);
    ANEL_TRY(data.remove(plain));
    ANEL_TRY(data.sync());
    return true;
}

}  // namespace anel
