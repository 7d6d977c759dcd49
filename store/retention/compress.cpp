#include "store/retention/compress.hpp"

#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/index/text_sums.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "ring/ledger/output/archive.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "store/retention/disk_space.hpp"
#include "store/retention/removed_files.hpp"

namespace anel {
namespace {

std::unexpected<Error> cancelled(const char* why) { return failure(ErrorCode::cancelled, why); }

/// After a failure, wait this many times as long as the failed attempt took, but at least `backoff_min`.
constexpr int backoff_factor = 50;
constexpr std::chrono::seconds backoff_min{2};

/// One attempt to compress one file. Its steps fail with `cancelled` if the work is no longer needed.
class Compression {
public:
    Compression(const OpenedLedger& ledger, std::uint64_t number, const std::function<bool()>& should_continue,
                RemovedFiles* removed)
        : folders_{ledger.folders},
          data_{ledger.folders.data},
          should_continue_{should_continue},
          removed_{removed},
          file_{ledger.output.manifest().file(number)},
          end_{end_before(ledger.output.manifest().after(number))},
          gaps_{ledger.mark->gaps},
          bytes_{end_.offset - file_.base},
          plain_name_{rotated_name(number)},
          archive_name_{archive_name(number)} {}

    /// @param waits_for_others  see free_in_steps()
    Result<void> run(bool& waits_for_others) {
        ANEL_TRY(take_plain());
        ANEL_TRY(check_other_archive());
        archive_.emplace(
            ANEL_TRY(NewFile::create_like(plain_, data_, {.kind = "archive", .name = archive_name_, .sweeps = false})));
        ANEL_TRY(write_archive());
        ANEL_TRY(check_text());
        ANEL_TRY(name_archive());
        return remove_plain(waits_for_others);
    }

private:
    /// Opens the plain file and locks it, so that the other nodes do not do the same work.
    Result<void> take_plain() {
        const auto status = data_.find(plain_name_);
        if (!status || !status->is_regular()) return cancelled("the file was removed");
        // Freeing the file gradually requires write access. Fall back to read-only for another user's file.
        auto found = data_.open_file(plain_name_, O_RDWR | O_NOFOLLOW);
        if (!found) found = data_.open_file(plain_name_, O_RDONLY | O_NOFOLLOW);
        plain_ = ANEL_TRY(std::move(found));

        if (!plain_.valid()) return cancelled("the file was removed");
        // If we cannot get the lock only because a reader holds a shared lock, continue without it. Several nodes may
        // then compress the same file, which is harmless because they produce equivalent archives.
        if (lock_range(plain_, LockKind::exclusive, compression_byte) != Lock::taken &&
            is_write_locked(plain_, compression_byte)) {
            return cancelled("another process is compressing the file");
        }
        return check_named(plain_, plain_name_);
    }

    /// An archive may already exist after a crash, or if someone is running `zstd` or `unzstd`.
    Result<void> check_other_archive() {
        const auto other = ANEL_TRY(data_.open_file(archive_name_, O_RDONLY | O_NONBLOCK));
        if (!other.valid()) return {};
        // If the plain file is newer than the archive, someone has extracted it. Keep the plain file, because `unzstd
        // --rm` may be about to delete the archive.
        const auto plain_created = ANEL_TRY(plain_.identity()).created_ns;
        if (plain_created > ANEL_TRY(other.identity()).created_ns)
            return cancelled("the file was unpacked from its archive");
        // If the existing archive is incomplete, `zstd` may still be writing it. Do not replace it, because `zstd`
        // deletes its output path when interrupted, which would delete our archive.
        auto reader = ANEL_TRY(ArchiveReader::open(other, bytes_));
        if (!ANEL_TRY(reader.is_complete(other))) {
            return modified_externally(std::format("{} already exists, but is incomplete", path_of(archive_name_)),
                                       "remove it");
        }
        if (!has_loss_before(gaps_, end_.offset, bytes_)) return {};
        // The archive may have been found again after its loss was accepted. Blanks must not replace it.
        const auto crc_of = [this](const ReadAt& read) {
            ReadAhead ahead;
            return crc_of_text(ahead, read, {0, bytes_});
        };
        const auto archived = crc_of([&](auto into, auto at) { return reader.read(other, into, at); });
        const auto plain = crc_of([&](auto into, auto at) { return plain_.read(into, at); });
        if (archived && plain && *archived == *plain) return {};
        return modified_externally(
            std::format("{} may have text that {} has lost", path_of(archive_name_), plain_name_),
            "move the archive to another folder");
    }

    Result<void> write_archive() {
        if (const auto size = ANEL_TRY(plain_.status()).bytes; size != bytes_) {
            return is_damaged(std::format("it has {}, but the ring wrote {}", plural(size, "byte"), bytes_));
        }
        ArchiveEncoder encoder;
        Bytes part;
        for (std::uint64_t at = 0; at < bytes_; at += archive_frame_bytes) {
            ANEL_TRY(check_wanted());
            part.resize(std::min<std::uint64_t>(archive_frame_bytes, bytes_ - at));
            ANEL_TRY(plain_.read(part, at));
            const auto frame = ANEL_TRY(encoder.frame(part));
            ANEL_TRY(append(frame));
        }
        return append(encoder.table());
    }

    Result<void> append(BytesView bytes) {
        // Give up if disk space is low, to leave the remaining space for the ring.
        if (written_ + 2 * bytes.size() > disk_space_at(data_).available) {
            return failure(ErrorCode::disk_full, "its archive would take more than half of the free space",
                           "free some space");
        }
        ANEL_TRY(archive_->append({bytes}));
        written_ += bytes.size();
        // Write back incrementally, because one large final sync would stall the journal's syncs.
        if (written_ - written_back_ >= OutputWriter::write_back_bytes) {
            archive_->start_write_back({written_back_, written_});
            written_back_ = written_;
        }
        return {};
    }

    /// Decompresses the archive and verifies it against the ledger's checksums.
    Result<void> check_text() {
        auto index = ANEL_TRY(IndexReader::open(folders_, file_));
        auto reader = ANEL_TRY(ArchiveReader::open(*archive_, bytes_));
        const ReadAt read = [&](std::span<std::byte> into, std::uint64_t at) -> Result<std::size_t> {
            ANEL_TRY(check_wanted());
            return reader.read(*archive_, into, at - file_.base);
        };
        const auto no_sum = [this](Round) -> Result<void> {
            return is_damaged(".anel has no checksums for this file");
        };
        ReadAhead ahead;
        const auto compare = [&](const TextPart& part) -> Result<void> {
            if (!part.crc) return no_sum({});
            const auto crc = ANEL_TRY(crc_of_text(ahead, read, part.bytes));
            if (!crc) return io_failure("read back " + archive_name_, EIO);
            return part.matches(crc) ? Result<void>{} : is_damaged("its text differs from what the ring wrote");
        };
        return walk_index(index, file_, end_, gaps_, {compare, no_sum});
    }

    /// Links the archive under a temporary name, and then renames it. Using two steps keeps deleted output from
    /// reappearing. If retention deletes the plain file while this process is paused, it also deletes the temporary
    /// archive, so the rename fails.
    Result<void> name_archive() {
        const auto hidden = temporary_archive_name(file_.number);
        data_.try_remove(hidden);  // may be left over from a crash
        auto published = archive_->publish(hidden);
        if (!published && published.error().error_number == ENOENT)
            return cancelled("an erasure has removed the archive");
        if (!ANEL_TRY(std::move(published))) return cancelled("another process is compressing the file");
        // Check for another archive again, because compression takes a while.
        auto named = check_other_archive().and_then([this] { return check_named(plain_, plain_name_); });
        fail_points::pass("archive.before_rename");
        if (named) named = data_.rename(hidden, archive_name_);
        if (!named && named.error().error_number == ENOENT) named = cancelled("the file was removed");
        if (!named) data_.try_remove(hidden);
        return named;
    }

    Result<void> remove_plain(bool& waits_for_others) {
        fail_points::pass("archive.named");
        ANEL_TRY(data_.sync());
        // While both files existed, someone may have deleted the archive, or replaced both with a new plain file.
        ANEL_TRY(check_named(*archive_, archive_name_));
        ANEL_TRY(check_named(plain_, plain_name_));
        if (ANEL_TRY(plain_.status()).bytes > bytes_) return cancelled("another program has appended to the file");
        ANEL_TRY(remove_tracked(removed_, data_, plain_name_));
        ANEL_TRY(data_.sync());
        if (bytes_ <= free_step_bytes) return {};
        const auto pause = [this] {
            env().sleep(std::chrono::milliseconds{10});
            return should_continue_();
        };
        free_in_steps(std::move(plain_), pause, waits_for_others);
        return {};
    }

    /// Checks that the compression should continue.
    Result<void> check_wanted() {
        if (!should_continue_()) return cancelled("cancelled by shutdown");
        // Stop if the file was deleted, because keeping it open wastes disk space.
        return check_named(plain_, plain_name_);
    }

    Result<void> check_named(const File& file, const std::string& name) const {
        const auto status = ANEL_TRY(file.status());
        return data_.find_same(name, status.inode) ? Result<void>{} : cancelled("the file was removed");
    }

    [[nodiscard]] std::string path_of(const std::string& name) const { return (folders_.path / name).string(); }
    [[nodiscard]] std::unexpected<Error> is_damaged(std::string_view how) const {
        return modified_externally(std::format("{}; run anel verify {} for details", how, folders_.path.string()));
    }

    const Folders& folders_;
    const Folder& data_;
    const std::function<bool()>& should_continue_;
    RemovedFiles* removed_;
    OutputFile file_;
    TextEnd end_;
    const std::vector<TextSum>& gaps_;
    std::uint64_t bytes_;  ///< the uncompressed size
    std::string plain_name_;
    std::string archive_name_;
    File plain_;
    std::optional<NewFile> archive_;
    std::uint64_t written_ = 0;
    std::uint64_t written_back_ = 0;
};

/// Returns the numbers of the uncompressed rotated files, newest first. Also deletes abandoned archives, and temporary
/// archives whose source file no longer exists, so that a frozen node cannot resurrect a file that was deleted with `rm`.
Result<FileNumbers> list_plain_files(const Folder& data) {
    const auto names = ANEL_TRY(data.names());
    if (std::ranges::any_of(names, is_hidden_name)) remove_abandoned(data, "archive");
    FileNumbers plain;
    for (const auto& name : names) {
        const auto number = rotated_number(name);
        if (number > 0U && name == rotated_name(*number)) plain.insert(*number);
    }
    for (const auto& name : names) {
        const auto hidden = waiting_file(name);
        if (hidden && name == temporary_archive_name(hidden->number) && !plain.contains(hidden->number)) {
            data.try_remove(name);
        }
    }
    return plain;
}

}  // namespace

Result<CompressReport> compress_rotated(const KnownLedger& known, Backoff& backoff,
                                        const std::function<bool()>& should_continue, RemovedFiles* removed,
                                        const FileNumbers* expected) {
    const auto folders = ANEL_TRY(DataFolder::open(known.folder, Intent::enter));
    // An attempt may have failed because an abandoned archive takes up the space.
    const bool lists = expected == nullptr || known.manifest.is_sweep_due() || !backoff.empty();
    const auto plain = lists ? ANEL_TRY(list_plain_files(folders.data)) : *expected;
    std::erase_if(backoff, [&](const auto& one) { return !plain.contains(one.first) || one.second <= env().now(); });
    CompressReport report;
    if (plain.size() == backoff.size()) return report;
    const auto ledger = ANEL_TRY(open_to_read(known));
    const auto& manifest = ledger.output.manifest();
    bool waits_for_others = true;
    for (const auto number : plain) {
        const bool is_due = number < manifest.back().number && ledger.mark &&
                            ledger.mark->segment.value >= manifest.after(number).segment &&
                            !ANEL_TRY(ledger.output.is_expired(number));
        if (!is_due || backoff.contains(number) || !should_continue()) continue;
        const auto begun = env().now();
        const auto done = Compression{ledger, number, should_continue, removed}.run(waits_for_others);
        if (done) report.archived.push_back(number);
        if (done || done.error().code == ErrorCode::cancelled) continue;
        // Ignore the error if the file was deleted while we were compressing it.
        if (!folders.data.find(rotated_name(number))) continue;
        const auto now = env().now();
        backoff[number] = now + std::max<Env::Time::duration>(backoff_min, (now - begun) * backoff_factor);
        report.failed[number] = {done.error().code,
                                 std::format("{} is not compressed: {}", rotated_name(number), done.error().message())};
    }
    return report;
}

}  // namespace anel
