// Builds the next version of a backup alongside the old one (see backup_commit.hpp).
//
// New data is either appended to the backup's files or copied. Old files are hard-linked into the staging folder only
// after the append, because sshfs, bindfs and mergerfs cache a separate size for each link.
#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>
#include <cstring>

#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/privilege.hpp"
#include "features/backup/backup_steps.hpp"
#include "features/keys/key_files.hpp"
#include "features/repair/backup_commit.hpp"
#include "ring/ledger/output_settings.hpp"

namespace anel {
namespace {

/// Runs with the permissions needed to write the backup, and switches permissions temporarily to read the source.
class Staging {
public:
    Staging(const LedgerSnapshot& snapshot, const LedgerView& from, OutputReader& output, DurableRounds& old,
            Folders to, const Progress& progress)
        : snapshot_{snapshot},
          from_{from},
          output_{output},
          old_{old},
          backup_{old.ledger()},
          to_{std::move(to)},
          progress_{progress} {
        for (const auto& file : manifest_of(snapshot, output)) {
            if (file.number > manifest_.back().number) manifest_.push_back(file);
        }
    }

    /// Writes the text before the records, because appended records immediately become part of the old backup.
    Result<VerifyReport> run() {
        // Stage new output files next to the staged ledger, so that the verifier finds them under their usual names.
        if (is_rotated()) to_.data = ANEL_TRY(open_existing(to_.anel.get(), ".", O_RDONLY | O_DIRECTORY));
        checked_from_ = ANEL_TRY(old_journal_begin());
        ANEL_TRY(write_manifest(to_.anel.get(), manifest_));
        ANEL_TRY(stage_index());
        ANEL_TRY(stage_old_output());
        if (const PermissionsFor reading{from_.folders.path}; is_rotated())
            ANEL_TRY(copy_output(snapshot_, from_, output_, old_file_.number + 1, to_, progress_));
        ANEL_TRY(complete_output(snapshot_, to_));
        ANEL_TRY(stage_journal());
        ANEL_TRY(stage_checkpoint());
        ANEL_TRY(keep_unchanged_keys());
        ANEL_TRY(with_permissions_for(from_.folders.path, [&] { return copy_rest(snapshot_, from_, to_); }));
        ANEL_TRY(check_side_files());
        ANEL_TRY(fill_empty_folders(to_));
        return check();
    }

private:
    [[nodiscard]] bool is_rotated() const { return manifest_.back().number > old_file_.number; }

    /// Returns the start of the old backup's journal. Verification resumes there, because earlier runs checked the text
    /// after that point against the journal but not against the index.
    Result<TextEnd> old_journal_begin() {
        const LedgerView view = backup_.view();
        const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view));
        const auto lowest = ANEL_TRY(view.open_segment(untrimmed.lowest, Access::read));
        if (!lowest) return TextEnd{};
        return TextEnd{lowest->base_round(), {lowest->header().base_sequence}, lowest->header().gap_begin};
    }

    /// Hard-links a file from the old backup into staging, or copies it if links are unsupported. The caller syncs the
    /// folder.
    Result<void> keep(int old_folder, const std::string& old_name, int folder, const std::string& name) {
        const auto file = ANEL_TRY(open_existing(old_folder, old_name, O_RDONLY));
        if (!file.valid() || sys::link(file.get(), folder, name.c_str()) == 0) return {};
        return has_no_links(errno) ? copy_whole(file.get(), folder, name) : io_failure("link " + name, errno);
    }

    /// Extends a file to `end` with data from `read`, and syncs it.
    Result<void> append(int folder, const std::string& name, const ReadAt& read, std::uint64_t end) {
        const auto file = ANEL_TRY(open_existing(folder, name, O_RDWR));
        const std::uint64_t begin = ANEL_TRY(status_of(file.get(), name)).bytes;
        const auto read_source = [&](std::span<std::byte> into, std::uint64_t at) {
            progress_("copying", at - begin, end - begin);
            return with_permissions_for(from_.folders.path, [&] { return read(into, at); });
        };
        // If the source ends early, the journal will supply the rest, or the verifier will report it missing.
        ANEL_TRY(for_each_chunk(read_source, {begin, end}, [&](BytesView chunk, std::uint64_t at) {
            return write_all(file.get(), {chunk}, at, "backup.write", name);
        }));
        return sys::fdatasync(file.get()) == 0 ? Result<void>{} : sync_failure(name, errno);
    }

    /// Copies one file's index entries, preferring those of the old backup's journal.
    Result<void> copy_entries(const OutputFile& file, Round first, Round last) {
        constexpr std::uint64_t entries_max = 100'000;  // limits memory use
        auto original =
            ANEL_TRY(with_permissions_for(from_.folders.path, [&] { return IndexReader::open(from_.folders, file); }));
        IndexWriter entries;
        for (Round round = first; round <= last; round = round.next()) {
            const auto entry =
                ANEL_TRY(round <= old_.last_round() ? old_.first_intact(round, round) : original.stored(round, round));
            if (entry) entries.add(file, *entry);
            if (round == last || round.value % entries_max == 0) ANEL_TRY(std::exchange(entries, {}).write(to_));
        }
        return {};
    }

    /// Hard-links the index files into the staging folder and appends the new entries. This also changes the old
    /// backup's files, which is safe because it ignores entries after its checkpoint.
    Result<void> stage_index() {
        const auto folder = ANEL_TRY(make_folder(to_, to_.anel.get(), index_folder));
        const auto old = ANEL_TRY(open_existing(backup_.folders.anel.get(), index_folder, O_RDONLY | O_DIRECTORY));
        const auto names = old.valid() ? ANEL_TRY(list_names(old.get(), ".anel/index")) : std::vector<std::string>{};
        for (const auto& name : names) {
            if (!name.starts_with('.')) ANEL_TRY(keep(old.get(), name, folder.get(), name));
        }
        ANEL_TRY(fsync_folder(folder.get(), ".anel/index"));
        const Round indexed = snapshot_.untrimmed.mark.value_or(CheckpointMark{}).round;
        for (Round first = backup_.mark.value_or(CheckpointMark{}).round.next(); first <= indexed;) {
            const auto& file = manifest_.with_round(first);
            Round last = indexed;
            if (file != manifest_.back()) last = std::min(last, Round{manifest_.after(file.number).base_round});
            ANEL_TRY(copy_entries(file, first, last));  // the verifier reports missing entries
            first = last.next();
        }
        return {};
    }

    /// Extends the old backup's output.txt. If the source has compressed that file, stages the archive instead.
    Result<void> stage_old_output() {
        const auto read = [&](std::span<std::byte> into, std::uint64_t at) {
            return output_.read(into, old_file_.base + at);
        };
        if (!is_rotated()) return append(to_.data.get(), output_name, read, snapshot_.end.output_end - old_file_.base);
        const auto archive = with_permissions_for(from_.folders.path, [&] { return output_.archive_of(old_file_); });
        // Use the archive only if it contains no text from before the ledger was created. Such text may have no
        // checksum, so we could not verify the archive.
        if (archive && old_file_.base >= backup_.file.identity().adopted_bytes) {
            if (checked_from_.offset > old_file_.base) checked_from_ = end_before(old_file_);
            return copy_whole(*archive, to_.data.get(), archive_name(old_file_.number));
        }
        const int data = backup_.folders.data.get();
        ANEL_TRY(append(data, output_name, read, manifest_.after(old_file_.number).base - old_file_.base));
        ANEL_TRY(keep(data, output_name, to_.data.get(), rotated_name(old_file_.number)));
        return fsync_folder(to_.data.get(), staging_folder);
    }

    /// Appends new records to the old backup's segments where possible. If the output has rotated, copies the segments
    /// instead, because the old backup must not gain rounds until its output has been rotated too.
    Result<void> stage_journal() {
        for (std::size_t at = 0; const auto& segment : snapshot_.segments) {
            const auto& end = snapshot_.ends[at++];
            const auto old = ANEL_TRY(backup_.view().open_segment(segment->number(), Access::read));
            if (is_rotated() || !old || std::memcmp(&old->header(), &segment->header(), sizeof(SegmentHeader)) != 0) {
                ANEL_TRY(copy_segment(*segment, end, to_));
                continue;
            }
            const auto name = std::to_string(segment->number().value);
            ANEL_TRY(append(backup_.folders.journal.get(), name, reader_of(segment->fd(), name), end.file_offset));
            ANEL_TRY(keep(backup_.folders.journal.get(), name, to_.journal.get(), name));
        }
        return fsync_folder(to_.journal.get(), ".anel/journal");
    }

    /// Copies the checkpoint, which holds the checksums for text between rounds. The source drops those checksums for
    /// deleted files, but the backup still has the files, so merge them in from the old checkpoint.
    Result<void> stage_checkpoint() {
        ANEL_TRY(copy_checkpoint(snapshot_, to_));
        if (!snapshot_.untrimmed.mark || !backup_.mark) return {};
        const auto& gaps = snapshot_.untrimmed.mark->gaps;
        auto forgotten = backup_.mark->gaps;
        std::erase_if(forgotten, [&](const TextSum& gap) {
            return gap.bytes.end > (gaps.empty() ? snapshot_.untrimmed.mark->output_end : gaps.front().bytes.begin);
        });
        auto checkpoint = forgotten.empty() ? std::nullopt : ANEL_TRY(newest_checkpoint(to_, from_.id()));
        if (!checkpoint) return {};
        checkpoint->mark.gaps.insert(checkpoint->mark.gaps.begin(), forgotten.begin(), forgotten.end());
        const auto name = std::to_string(checkpoint->mark.round.value);
        if (sys::unlink(to_.checkpoint.get(), name.c_str()) != 0) return io_failure("replace a checkpoint", errno);
        return write_checkpoint(to_, from_.id(), *checkpoint);
    }

    /// Links the clients' keys that have not changed, because writing a key takes two syncs.
    Result<void> keep_unchanged_keys() {
        Descriptor folder;
        for (const auto& client : ANEL_TRY(clients_with_keys(backup_.folders))) {
            const auto path = fmt::format("{}/{}.key", clients_folder, client);
            const auto current = with_permissions_for(
                from_.folders.path, [&] { return read_key_file(from_.folders.anel.get(), path).value_or(""); });
            if (current.empty() || current != read_key_file(backup_.folders.anel.get(), path).value_or("")) continue;
            if (!folder.valid()) folder = ANEL_TRY(make_folder(to_, to_.anel.get(), clients_folder));
            ANEL_TRY(keep(backup_.folders.anel.get(), path, folder.get(), client + ".key"));
        }
        return folder.valid() ? fsync_folder(folder.get(), ".anel/clients") : Result<void>{};
    }

    /// Every update takes the keys and settings from the source again. Fail if that would replace a good file in the backup with a
    /// damaged one.
    Result<void> check_side_files() {
        const auto damaged = [&](const std::string& name, Hint hint) {
            return modified_externally(fmt::format("nothing was backed up, because {} is damaged",
                                                   (from_.folders.path / ledger_folder / name).string()),
                                       std::move(hint));
        };
        const auto key_in = [&](const Folders& folders, const std::string& name) {
            return read_key_file(folders.anel.get(), name).and_then(parse_certificate);
        };
        std::vector<std::string> keys{server_secret, server_public};
        for (const auto& client : ANEL_TRY(clients_with_keys(backup_.folders)))
            keys.push_back(fmt::format("{}/{}.key", clients_folder, client));
        for (const auto& name : keys) {
            const auto old = key_in(backup_.folders, name);
            const auto fresh = key_in(to_, name);
            if (!old || (fresh && fresh->secret_key.empty() == old->secret_key.empty())) continue;
            const PermissionsFor reading{from_.folders.path};
            if (ANEL_TRY(is_named(from_.folders.anel.get(), name)))
                return damaged(name, damaged_key_hint(from_.folders, name));
        }
        if (read_settings(backup_.folders) && !read_settings(to_))
            return damaged("settings", damaged_settings_hint(from_.folders));
        return {};
    }

    Result<VerifyReport> check() {
        const auto ledger = ANEL_TRY(LedgerFile::open(to_, false));
        auto output = ANEL_TRY(OutputReader::open(to_));
        if (!ledger || !output) return modified_externally("the staged files were deleted during the update");
        return verify_ledger({to_, *ledger, from_.boot}, *output, VerifyScope::all_of_any_copy, progress_,
                             checked_from_);
    }

    const LedgerSnapshot& snapshot_;
    LedgerView from_;
    OutputReader& output_;  ///< the source's output
    DurableRounds& old_;
    const OpenedLedger& backup_;
    Folders to_;
    const Progress& progress_;
    OutputFile old_file_ = backup_.output.newest();
    Manifest manifest_ = backup_.output.manifest();  ///< lists the backup's existing files, followed by the new files
    TextEnd checked_from_;
};

}  // namespace

Result<BackupReport> stage_update(const LedgerSnapshot& snapshot, const LedgerView& from, OutputReader& output,
                                  DurableRounds& old, const Progress& progress) {
    const auto& target = old.ledger().folders.path;
    const PermissionsFor writing{target};
    Staging staging{snapshot, from, output, old, ANEL_TRY(open_staged_ledger(target)), progress};
    auto check = ANEL_TRY(staging.run());
    auto report = ANEL_TRY(report_on(snapshot, from, std::move(check)));
    report.updated_from = old.last_sequence();
    return report;
}

}  // namespace anel
