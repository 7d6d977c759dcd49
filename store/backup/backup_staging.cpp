// Builds the next version of a backup alongside the old one (see backup_commit.hpp).
//
// New data is either appended to the backup's files or copied. Old files are hard-linked into the staging folder only
// after the append, because sshfs, bindfs and mergerfs cache a separate size for each link.
#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <format>
#include <string>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "ring/ledger/output/archive.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/copy_list.hpp"
#include "store/repair/backup_commit.hpp"

namespace anel {
namespace {

class Staging {
public:
    Staging(const LedgerSnapshot& source, const LedgerSnapshot& old, DataFolder to, const Progress& progress)
        : source_{source}, old_{old}, to_{std::move(to)}, progress_{progress} {
        const auto files = source.manifest();
        const auto added = std::ranges::upper_bound(files, old_file_.number, {}, &OutputFile::number);
        manifest_ = {manifest_.entries(), {added, files.end()}};
    }

    /// Writes the text before the records, because appended records immediately become part of the old backup.
    Result<VerifyReport> run() {
        // Stage new output files next to the staged ledger, so that the verifier finds them under their usual names.
        if (is_rotated()) to_.data = to_.anel;

        ANEL_TRY(write_manifest(to_.anel, manifest_, {backup_.anel, old_file_.number}));
        ANEL_TRY(stage_index());
        ANEL_TRY(stage_old_output());
        if (is_rotated()) ANEL_TRY(copy_output(source_, old_file_.number + 1, to_, progress_));
        ANEL_TRY(complete_output(source_, to_));
        ANEL_TRY(stage_journal());
        ANEL_TRY(stage_checkpoint());
        ANEL_TRY(keep_unchanged_keys());
        ANEL_TRY(copy_rest(source_, to_));
        ANEL_TRY(write_source(to_, from_.path));
        ANEL_TRY(check_side_files());
        ANEL_TRY(fill_empty_folders(to_));
        return check();
    }

private:
    [[nodiscard]] bool is_rotated() const { return manifest_.back().number > old_file_.number; }

    /// Hard-links a file from the old backup into staging, or copies it if links are unsupported. The caller syncs the
    /// folder.
    static Result<void> keep(const Folder& old_folder, const std::string& old_name, const Folder& folder,
                             const std::string& name) {
        const auto file = ANEL_TRY(old_folder.open_file(old_name));
        if (!file.valid()) return {};
        auto linked = folder.link(file, name);
        if (!linked && lacks_links(linked.error())) return copy_whole(file, folder, name);
        return linked.transform([](bool) {});
    }

    /// Extends a file to `end` with data from `read`, and syncs it.
    Result<void> append(const Folder& folder, const std::string& name, const ReadAt& read, std::uint64_t end) {
        const auto file = ANEL_TRY(folder.open_file(name, O_RDWR));
        const std::uint64_t begin = ANEL_TRY(file.status()).bytes;
        const auto read_source = [&](std::span<std::byte> into, std::uint64_t at) {
            progress_("copying", at - begin, end - begin);
            return read(into, at);
        };
        // If the source ends early, the journal will supply the rest, or the verifier will report it missing.
        ANEL_TRY(for_each_chunk(read_source, {begin, end}, [&](BytesView chunk, std::uint64_t at) {
            return file.write({chunk}, at, "backup.write");
        }));
        return file.sync_data();
    }

    /// Copies one file's index entries, preferring those of the old backup's journal.
    Result<void> copy_entries(const OutputFile& file, Round first, Round last) {
        constexpr std::uint64_t entries_max = 100'000;  // limits memory use
        auto original = ANEL_TRY(IndexReader::open(from_, file));
        const Round old_last = ANEL_TRY(old_.end()).round;
        IndexWriter entries;
        for (Round round = first; round <= last; round = round.next()) {
            const auto entry =
                ANEL_TRY(round <= old_last ? old_.first_intact(round, round) : original.stored(round, round));
            if (entry) entries.add(file, *entry);
            if (round == last || round.value % entries_max == 0) ANEL_TRY(std::exchange(entries, {}).write(to_));
        }
        return {};
    }

    /// Hard-links the index files into the staging folder and appends the new entries. This also changes the old
    /// backup's files, which is safe because it ignores entries after its checkpoint.
    Result<void> stage_index() {
        const auto folder = ANEL_TRY(make_folder(to_, to_.anel, index_folder));
        const auto old = ANEL_TRY(backup_.anel.open_folder(index_folder));
        const auto names = ANEL_TRY(old.names());
        for (const auto& name : names) {
            if (!name.starts_with('.')) ANEL_TRY(keep(old, name, folder, name));
        }
        ANEL_TRY(folder.sync());
        const Round indexed = source_.mark().round;
        for (Round first = old_.mark().round.next(); first <= indexed;) {
            const auto& file = manifest_.with_round(first);
            Round last = indexed;
            if (file != manifest_.back()) last = std::min(last, Round{manifest_.after(file.number).base_round});
            ANEL_TRY(copy_entries(file, first, last));  // the verifier reports missing entries
            first = last.next();
        }
        return {};
    }

    /// Checksums cannot tell, because an erasure keeps them. An update must never erase text that the backup has.
    Result<bool> has_same_old_text() {
        bool is_same = true;
        Bytes theirs;
        const auto compare = [&](BytesView ours, std::uint64_t at) -> Result<void> {
            theirs.resize(ours.size());
            is_same = is_same && ANEL_TRY(output_.read(theirs, at)) == ours.size() && as_text(theirs) == as_text(ours);
            return {};
        };
        ANEL_TRY(for_each_chunk(old_.output().text(), {old_file_.base, UINT64_MAX}, compare));
        return is_same;
    }

    /// Extends the old backup's output.txt. If the source has compressed that file, stages the archive instead.
    Result<void> stage_old_output() {
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            return output_.read(into, old_file_.base + at);
        };
        if (!is_rotated())
            return append(to_.data, output_name, read, ANEL_TRY(source_.end()).output_end - old_file_.base);
        const auto archive = output_.archive_of(old_file_);
        // Use the archive only if it contains no text from before the ledger was created. Such text may have no
        // checksum, so we could not verify the archive.
        if (archive && old_file_.base >= old_.view().file.identity().adopted_bytes && ANEL_TRY(has_same_old_text())) {
            if (checked_from_.offset > old_file_.base) checked_from_ = end_before(old_file_);
            return copy_whole(*archive, to_.data, archive_name(old_file_.number));
        }
        const auto& data = backup_.data;
        ANEL_TRY(append(data, output_name, read, manifest_.after(old_file_.number).base - old_file_.base));
        ANEL_TRY(keep(data, output_name, to_.data, rotated_name(old_file_.number)));
        return to_.data.sync();
    }

    /// Appends new records to the old backup's segments where possible. If the output has rotated, copies the segments
    /// instead, because the old backup must not gain rounds until its output has been rotated too.
    Result<void> stage_journal() {
        const auto old_files = is_rotated() ? std::vector<JournalFile>{} : ANEL_TRY(journal_files(old_));
        const auto files = ANEL_TRY(journal_files(source_));
        for (const auto& file : files) {
            if (std::ranges::find(old_files, file.header, &JournalFile::header) == old_files.end()) {
                ANEL_TRY(copy_journal_file(file, to_));
                continue;
            }
            ANEL_TRY(append(backup_.journal, file.name, file.file.reader(), file.bytes));
            ANEL_TRY(keep(backup_.journal, file.name, to_.journal, file.name));
        }
        return to_.journal.sync();
    }

    /// Copies the checkpoint, which holds the checksums for text between rounds. The source drops those checksums for
    /// deleted files, but the backup still has the files, so merge them in from the old checkpoint.
    Result<void> stage_checkpoint() {
        const auto& mark = source_.mark();
        auto forgotten = old_.mark().gaps;
        std::erase_if(forgotten, [&](const TextSum& gap) {
            return gap.bytes.end > (mark.gaps.empty() ? mark.output_end : mark.gaps.front().bytes.begin);
        });
        return copy_checkpoint(source_, to_, forgotten);
    }

    /// Links the clients' keys that have not changed, because writing a key takes two syncs.
    Result<void> keep_unchanged_keys() {
        Folder folder;
        for (const auto& client : ANEL_TRY(clients_with_keys(backup_))) {
            const auto path = std::format("{}/{}.key", clients_folder, client);
            const auto current = read_key_file(from_.anel, path).value_or("");
            if (current.empty() || current != read_key_file(backup_.anel, path).value_or("")) continue;
            if (!folder.valid()) folder = ANEL_TRY(make_folder(to_, to_.anel, clients_folder));
            ANEL_TRY(keep(backup_.anel, path, folder, client + ".key"));
        }
        return folder.valid() ? folder.sync() : Result<void>{};
    }

    /// Every update takes the keys and settings from the source again. Fail if that would replace a good file in the backup with a
    /// damaged one.
    Result<void> check_side_files() {
        const auto damaged = [&](const std::string& name, Hint hint) {
            return modified_externally(std::format("nothing was backed up, because {} is damaged",
                                                   (from_.path / ledger_folder / name).string()),
                                       std::move(hint));
        };
        const auto key_in = [&](const Folders& folders, const std::string& name) {
            return read_key_file(folders.anel, name).and_then(parse_certificate);
        };
        std::vector<std::string> keys{server_secret, server_public};
        for (const auto& client : ANEL_TRY(clients_with_keys(backup_)))
            keys.push_back(std::format("{}/{}.key", clients_folder, client));
        for (const auto& name : keys) {
            const auto old = key_in(backup_, name);
            const auto fresh = key_in(to_, name);
            if (!old || (fresh && fresh->secret_key.empty() == old->secret_key.empty())) continue;
            if (ANEL_TRY(from_.anel.has(name))) return damaged(name, damaged_key_hint(from_, name));
        }
        if (read_settings(backup_) && !read_settings(to_)) return damaged("settings", damaged_settings_hint(from_));
        return {};
    }

    Result<VerifyReport> check() {
        const auto ledger = ANEL_TRY(LedgerFile::open(to_, false));
        auto output = ANEL_TRY(OutputReader::open(to_));
        if (!ledger || !output) return modified_externally("the staged files were deleted during the update");
        return verify_ledger({to_, *ledger, source_.view().boot}, *output, VerifyScope::all_of_any_copy, progress_,
                             checked_from_);
    }

    const LedgerSnapshot& source_;
    const LedgerSnapshot& old_;
    const Folders& from_ = source_.folders();
    const OutputReader& output_ = source_.output();
    const Folders& backup_ = old_.folders();
    DataFolder to_;
    const Progress& progress_;
    OutputFile old_file_ = old_.output().newest();
    Manifest manifest_ = old_.output().manifest();  ///< lists the backup's existing files, followed by the new files
    /// Verification resumes at the start of the old journal, because earlier runs checked the text after that point
    /// against the journal but not against the index.
    TextEnd checked_from_{old_.journal_begin().round, old_.journal_begin().sequence, old_.journal_begin().output_end};
};

}  // namespace

Result<BackupReport> stage_update(const LedgerSnapshot& source, const LedgerSnapshot& old, const Progress& progress) {
    const Sequence updated_from = ANEL_TRY(old.end()).sequence;
    Staging staging{source, old, ANEL_TRY(open_staged_ledger(old.folders().path)), progress};
    auto check = ANEL_TRY(staging.run());
    auto report = ANEL_TRY(report_on(source, std::move(check)));
    report.updated_from = updated_from;
    return report;
}

namespace {

// Replaces a backup's plain rotated file with the archive that the source has made of it since.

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
