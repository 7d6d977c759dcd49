// Replaces a backup's plain rotated file with the archive that the source has made of it since.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <string>

#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "features/backup/backup_steps.hpp"
#include "ring/ledger/output/archive.hpp"

namespace anel {
namespace {

/// Whether the archive contains exactly the text of the plain file.
Result<bool> is_archive_of(int archive, int plain, std::uint64_t number) {
    const auto name = rotated_name(number);
    const std::uint64_t bytes = ANEL_TRY(status_of(plain, name)).bytes;
    auto reader = ANEL_TRY(ArchiveReader::open(archive, archive_name(number), bytes));
    Bytes expected;
    Bytes found;
    for (std::uint64_t at = 0; at < bytes; at += archive_frame_bytes) {
        expected.resize(std::min<std::uint64_t>(archive_frame_bytes, bytes - at));
        found.resize(expected.size());
        if (ANEL_TRY(read_at(plain, expected, at, name)) != expected.size() ||
            ANEL_TRY(reader.read(archive, found, at)) != found.size() || as_text(found) != as_text(expected)) {
            return false;
        }
    }
    return reader.is_complete(archive);
}

/// Gives the copy its name only after reading it back. Returns false if it does not match the plain file.
Result<bool> copy_archive(int archive, int data, std::uint64_t number) {
    const auto name = archive_name(number);
    const auto plain = ANEL_TRY(open_existing(data, rotated_name(number), O_RDONLY));
    // Check the original first, so that a damaged archive is not copied in vain by every update.
    if (!plain.valid() || !is_archive_of(archive, plain.get(), number).value_or(false)) return false;
    const auto status = ANEL_TRY(status_of(archive, name));
    const mode_t mode = status.permissions | S_IRUSR | S_IWUSR;
    auto copy = ANEL_TRY(NewFile::create(data, {.kind = "backup", .what = name, .mode = mode, .sweeps = false}));
    const auto append = [&](BytesView chunk, std::uint64_t) { return copy.append({chunk}); };
    ANEL_TRY(for_each_chunk(reader_of(archive, name), {0, status.bytes}, append));
    if (!ANEL_TRY(is_archive_of(copy.fd(), plain.get(), number))) return false;
    ANEL_TRY(copy.replace(name));
    return true;
}

}  // namespace

bool has_archive(const Folders& source, std::uint64_t number) {
    const PermissionsFor reading{source.path};
    return status_at(source.data.get(), archive_name(number).c_str()).has_value();
}

Result<bool> swap_in_archive(const LedgerView& from, const OutputReader& output, const Folders& backup,
                             const OutputFile& file) {
    const auto archive = with_permissions_for(from.folders.path, [&] { return output.archive_of(file); });
    if (!archive) return false;
    const int data = backup.data.get();
    auto copied = copy_archive(*archive, data, file.number);
    // The update may still have room for the new messages, which matter more.
    if (!copied && copied.error().code != ErrorCode::disk_full) return forward_error(copied);
    if (!copied.value_or(false)) return false;
    const auto plain = rotated_name(file.number);
    if (sys::unlink(data, plain.c_str()) != 0) return io_failure("remove " + plain, errno);
    ANEL_TRY(fsync_folder(data, "the backup"));
    return true;
}

}  // namespace anel
