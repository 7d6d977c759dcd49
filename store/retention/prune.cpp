#include "store/retention/prune.hpp"

#include <fcntl.h>

#include <algorithm>
#include <flat_map>
#include <format>
#include <map>
#include <ranges>

#include "ring/ledger/index/round_index.hpp"
#include "ring/ledger/marker.hpp"
#include "ring/ledger/opened_ledger.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/removals.hpp"
#include "store/read/folder_reader.hpp"
#include "store/retention/disk_space.hpp"
#include "store/retention/inventory.hpp"
#include "store/retention/removed_files.hpp"
#include "store/search/word_index.hpp"

namespace anel {
namespace {

constexpr auto day_us = static_cast<WallTime>(seconds_of_day) * 1'000'000;

/// `anel settings --yes` has allowed retention to remove an oversized file.
Marker removal_permission(const Folders& folders) { return {folders.anel, "may-remove"}; }

std::string permission_text(std::uint64_t file, std::uint64_t limit) { return std::format("{} {}\n", file, limit); }

class Pruner {
public:
    Pruner(const OpenedLedger& ledger, const OutputSettings& stored, const PruneOptions& options)
        : folders_{ledger.folders},
          output_{ledger.output},
          manifest_{ledger.output.manifest()},
          unnumbered_bytes_{ledger.file.identity().unnumbered_bytes},
          checkpoint_{ledger.mark ? ledger.mark->round : Round{}},
          stored_{stored},
          options_{options},
          limits_{options.limits.any() ? options.limits : stored.retention},
          old_files_{count_old_files(manifest_, limits_.days, options.now_us)},
          disk_{disk_space_at(ledger.folders.data)} {}

    Result<PruneReport> run() {
        using Obstacle = PruneReport::Obstacle;
        const auto rotated = ANEL_TRY(measure());
        if (is_backup_) ANEL_TRY(spare_recent_messages());
        const auto removed_before = ANEL_TRY(removed_up_to(folders_.anel));
        if (options_.accepts_gap) accepted_below_ = ANEL_TRY(output_.oldest()).number;
        const auto readers = is_backup_ ? std::vector<ReaderName>{} : ANEL_TRY(list_readers(folders_));
        for (const auto& [number, file] : rotated) {
            const auto& next = manifest_.after(number);
            const bool is_checkpointed = checkpoint_.value > next.base_round;
            report_.slowest = slowest_before(readers, next);
            const bool is_ready = is_due(number) && is_checkpointed && !report_.slowest;
            const bool is_protected = is_ready && ANEL_TRY(must_protect(number, file));
            if (is_ready && !is_protected && !options_.dry_run && !is_backup_) {
                // Sync the readers' cursors and check them again. A reader may have just been created. Also, a power
                // loss could undo an unsynced cursor update, and the reader would then need this file again.
                report_.slowest = slowest_before(ANEL_TRY(list_durable_readers(folders_)), next);
                // Removing many files takes a while, and the operator may raise a limit meanwhile.
                must_stop_ = must_stop_ || ANEL_TRY(read_settings(folders_)) != stored_;
            }
            if (!is_ready || is_protected || report_.slowest || must_stop_) {
                report_.oldest = number;
                if (!is_due(number) && exceeds(report_.retained_bytes)) report_.obstacle = Obstacle::compression;
                if (is_due(number) && !is_checkpointed) report_.obstacle = Obstacle::checkpoint;
                if (is_due(number) && report_.slowest) report_.obstacle = Obstacle::reader;
                if (is_protected) report_.obstacle = Obstacle::oversized;
                return report_;
            }
            if (options_.dry_run ? file.has_text : ANEL_TRY(remove(number))) {
                report_.removed.push_back(
                    {number, file.bytes, manifest_.file(number).base_sequence.next(), next.base_sequence});
            }
            if (!file.has_text && number > removed_before.value_or(number)) report_.given_up.push_back(number);
            count_as_removed(file);
        }
        if (exceeds(report_.retained_bytes)) report_.obstacle = Obstacle::not_rotated;
        return report_;
    }

    /// @param end, last_round  the ledger's last sequence and round
    Result<DueText> count_due(Sequence end, Round last_round) {
        DueText due;
        const auto add = [&](const OutputFile& file, Sequence last, std::uint64_t text_end) {
            due.last_file = file.number;
            due.messages += last.value - std::min(last, file.base_sequence).value;
            due.unnumbered_bytes += std::min(unnumbered_bytes_, text_end) - std::min(unnumbered_bytes_, file.base);
        };
        const auto rotated = ANEL_TRY(measure());
        // The index of output.txt is updated only at checkpoints, so estimate its size with all rounds included.
        const auto& newest = manifest_.back();
        const auto rounds = last_round.value - std::min(last_round.value, newest.base_round);
        const auto index = in_blocks(rounds * sizeof(IndexEntry));
        report_.retained_bytes += index - std::min(index, bytes_of_file(index_name(newest.number)).value_or(0));
        for (const auto& [number, file] : rotated) {
            if (!is_due(number)) return due;
            const auto& next = manifest_.after(number);
            if (file.has_text) add(manifest_.file(number), next.base_sequence, next.base);
            count_as_removed(file);
        }
        const auto of_rotated = due;
        if (exceeds(report_.retained_bytes)) add(newest, end, UINT64_MAX);
        due.unrotated_messages = due.messages - of_rotated.messages;
        due.unrotated_unnumbered_bytes = due.unnumbered_bytes - of_rotated.unnumbered_bytes;
        return due;
    }

private:
    /// A rotated file whose text or index still exists.
    struct Rotated {
        std::uint64_t bytes = 0;         ///< the total size of the text, the index and the word index
        std::uint64_t compressible = 0;  ///< how many of these bytes compression could save
        bool has_text = false;
    };

    /// Whoever can write to the data folder chooses when its new files seem to begin, and so how old the earlier ones seem
    /// to be. The times of the messages that a backup already has are out of their reach.
    Result<void> spare_recent_messages() {
        const WallTime oldest_us = options_.now_us - static_cast<WallTime>(limits_.days) * day_us;
        for (const auto& file : manifest_) {
            if (file.number > old_files_) break;
            auto index = ANEL_TRY(IndexReader::open(folders_, file));
            const Round last{manifest_.after(file.number).base_round};
            for (Round round{file.base_round + 1}; round <= last;) {
                const auto entry = ANEL_TRY(index.stored(round, last));
                if (!entry) break;
                // A time far ahead comes from a wrong clock, and would keep all later files for years.
                if (entry->count != 0 && entry->wall_us > oldest_us && entry->wall_us < options_.now_us + day_us) {
                    old_files_ = file.number - 1;
                    return {};
                }
                round = entry->round.next();
            }
        }
        return {};
    }

    [[nodiscard]] bool exceeds(std::uint64_t bytes) const { return limits_.bytes != 0 && bytes > limits_.bytes; }
    /// @param number  the oldest remaining file
    [[nodiscard]] bool is_due(std::uint64_t number) const {
        return number <= old_files_ || number < accepted_below_ ||
               exceeds(report_.retained_bytes - (disk_.has_headroom() ? compressible_ : 0));
    }
    /// Whether a file that is due for deletion must be kept because it is oversized.
    /// @param number  the oldest remaining file
    Result<bool> must_protect(std::uint64_t number, const Rotated& file) const {
        if (options_.limits.any() || number <= old_files_ || !file.has_text) return false;
        const auto compressible_after = disk_.has_headroom() ? compressible_ - file.compressible : 0;
        if (file.bytes <= limits_.bytes / 2 || exceeds(report_.retained_bytes - file.bytes - compressible_after)) {
            return false;
        }
        const auto& begin = manifest_.file(number);
        const auto& next = manifest_.after(number);
        // A file that is no larger than the configured rotation size is not oversized. Replicas are an exception,
        // because their rotation size may be based on another machine's retention limit.
        const bool is_within_rotation_size = next.base - begin.base <= stored_.rotation_in_force().bytes;
        if (is_within_rotation_size && !folders_.is_replicated()) return false;
        // Rounds are never split, so a file with a single round can exceed any rotation size.
        const auto last = ANEL_TRY(last_with_messages(folders_, begin, next));
        if (last && last->output_offset == begin.base) return false;
        return !ANEL_TRY(removal_permission(folders_).has_text(permission_text(number, limits_.bytes)));
    }
    void count_as_removed(const Rotated& file) {
        report_.retained_bytes -= file.bytes;
        compressible_ -= file.compressible;
        disk_.available += file.bytes;
    }

    [[nodiscard]] std::optional<std::uint64_t> bytes_of_file(const std::string& name) const {
        const auto status = folders_.data.find(name);
        return status ? std::optional{in_blocks(status->bytes)} : std::nullopt;
    }

    Result<Rotated> measure(std::uint64_t number) const {
        const auto index = bytes_of_file(index_name(number)).value_or(0);
        // Compression creates the archive before deleting the plain file, so checking in this order finds at least one
        // of them. If both exist, count only one.
        const auto plain = bytes_of_file(rotated_name(number));
        const auto archive = bytes_of_file(archive_name(number));
        // Ignore files that the operator restored after retention deleted them.
        if ((!plain && !archive) || ANEL_TRY(output_.is_expired(number))) return Rotated{.bytes = index};
        const auto text = plain ? *plain : *archive;
        const bool waits =
            !is_backup_ && stored_.compress != Compress::off && !options_.not_compressible.contains(number);
        const auto words = archive ? bytes_of_file(word_index_name(number)).value_or(0) : 0;
        return Rotated{text + index + words, waits ? text - std::min(text, archive.value_or(0)) : 0, true};
    }

    /// Returns the numbers of the files that may exist, in ascending order.
    Result<std::vector<std::uint64_t>> candidates() const {
        if (!options_.sweeps)
            return {manifest_ | std::views::transform(&OutputFile::number) | std::ranges::to<std::vector>()};
        auto numbers = ANEL_TRY(list_indexed(folders_));
        const auto names = ANEL_TRY(folders_.data.names());
        for (const auto& name : names) numbers.push_back(rotated_number(name).value_or(0));
        std::ranges::sort(numbers);
        return numbers;
    }

    /// Sets `retained_bytes` and `compressible_`, and returns the files by number.
    Result<std::map<std::uint64_t, Rotated>> measure() {
        const std::uint64_t newest = manifest_.back().number;
        const auto numbers = ANEL_TRY(candidates());
        std::map<std::uint64_t, Rotated> rotated;
        for (const auto number : numbers) {
            if (number == 0 || number >= newest || rotated.contains(number)) continue;
            const auto file = ANEL_TRY(measure(number));
            if (!file.has_text && !bytes_of_file(index_name(number))) continue;
            rotated[number] = file;
            report_.retained_bytes += file.bytes;
            compressible_ += file.compressible;
            if (!options_.needs_total && number > old_files_) break;
        }
        const auto text = bytes_of_file(output_name).value_or(0);
        report_.retained_bytes += text + bytes_of_file(index_name(newest)).value_or(0);
        // Setting a retention limit can reduce the rotation size. If output.txt exceeds the new size, it will be
        // rotated and compressed once the nodes apply the setting, so count it as awaiting compression.
        const bool is_overdue = stored_.rotation.bytes != 0 && text > in_blocks(stored_.rotation.bytes);
        if (is_overdue && stored_.compress != Compress::off) compressible_ += text;
        return rotated;
    }

    /// Deletes an output file, syncs the folder, and then deletes the file's index. Readers open the index first, so
    /// they never see an output file without its index. Returns false if the output file was already deleted.
    Result<bool> remove(std::uint64_t number) {
        const auto& data = folders_.data;
        if (ANEL_TRY(removed_up_to(folders_.anel))) {
            const auto recorded = record_removal(folders_, number);
            if (!recorded && recorded.error().code != ErrorCode::disk_full) return std::unexpected{recorded.error()};
        }
        ANEL_TRY(remove_discarded_text(folders_, number));
        std::vector<File> removed;
        // The order matters. Deleting the archive last ensures that a concurrent compression cannot recreate it by
        // renaming the temporary archive.
        for (const auto& name : {rotated_name(number), temporary_archive_name(number), archive_name(number)}) {
            auto file = open_to_free(name);
            if (ANEL_TRY(remove_tracked(options_.removed, data, name))) removed.push_back(std::move(file));
        }
        ANEL_TRY(data.sync());
        for (auto& file : removed) free_gradually(std::move(file));
        ANEL_TRY(remove_word_index(folders_, number));
        auto index = open_to_free(index_name(number));
        // A delayed checkpoint may have recreated this index after the file's entry in the manifest was trimmed.
        const auto gone = manifest_.is_trimmed(number) ? OutputFile{.number = number} : manifest_.file(number);
        auto dropped = drop_index(folders_, gone, manifest_.after(number));
        if (dropped) free_gradually(std::move(index));
        if (dropped) dropped = trim_manifest(folders_.anel, number);
        // Ignore a full disk. Deleting the next file may free enough space, and the next call retries this step.
        if (!dropped && dropped.error().code != ErrorCode::disk_full) return forward_error(dropped);
        return !removed.empty();
    }

    /// Opens a large file so that it can be truncated gradually after the unlink. Returns an invalid handle if the
    /// unlink should free it all at once.
    File open_to_free(const std::string& name) {
        if (!options_.pause || bytes_of_file(name).value_or(0) <= free_step_bytes) return {};
        return folders_.data.open_file(name, O_RDWR | O_NOFOLLOW).value_or(File{});
    }

    void free_gradually(File file) {
        must_stop_ = must_stop_ || !free_in_steps(std::move(file), options_.pause, waits_for_others_);
    }

    const DataFolder& folders_;
    /// Backups have no active readers or compression, so pruning must not wait for either.
    bool is_backup_ = folders_.has_backup_files() && !folders_.is_replicated();
    const OutputReader& output_;
    const Manifest& manifest_;
    std::uint64_t unnumbered_bytes_;
    Round checkpoint_;
    OutputSettings stored_;
    const PruneOptions& options_;
    RetentionLimits limits_;
    std::uint64_t old_files_;
    std::uint64_t accepted_below_ = 0;  ///< see PruneOptions::accepts_gap
    DiskSpace disk_;
    std::uint64_t compressible_ = 0;  ///< the part of `retained_bytes` that awaits compression
    PruneReport report_;
    bool must_stop_ = false;
    bool waits_for_others_ = true;
};

}  // namespace

std::uint64_t count_old_files(const Manifest& manifest, std::uint64_t days, WallTime now_us) {
    const auto age_min = static_cast<WallTime>(days) * day_us;
    const auto counted = [full_max = std::min(4 * day_us, age_min / 5)](WallTime gap) {
        return gap <= full_max ? gap : std::min(gap, day_us);
    };
    // No age exceeds the difference of the times, so this usually saves all the work in a young ledger.
    const auto may_be_old = [&](const OutputFile& file) { return file.begun_us <= now_us - age_min; };
    if (days == 0 || std::ranges::none_of(manifest.entries(), may_be_old)) return 0;
    // Maps the start times of later files to their ages. An earlier time is kept only if its age is greater, and each
    // step goes to the nearest later time. The order is descending, so a new time usually goes to the end.
    std::flat_map<WallTime, WallTime, std::greater<>> ages{{now_us, 0}};
    for (auto next = manifest.end() - 1; next != manifest.begin(); --next) {
        const auto earlier = ages.upper_bound(next->begun_us);
        if (earlier == ages.begin()) continue;
        const auto later = earlier - 1;
        const WallTime age = later->second + counted(later->first - next->begun_us);
        if (age >= age_min) return next->number - 1;
        ages.erase(earlier, std::find_if(earlier, ages.end(), [&](const auto& one) { return one.second > age; }));
        ages.emplace(next->begun_us, age);
    }
    return 0;
}

std::optional<ReaderName> slowest_before(const std::vector<ReaderName>& readers, const OutputFile& file) {
    std::optional<ReaderName> slowest;
    for (const auto& reader : readers) {
        if (reader.needs_files_before(file) && (!slowest || reader.committed_to < slowest->committed_to))
            slowest = reader;
    }
    return slowest;
}

std::string PruneReport::held_text() const {
    if (slowest->is_hold()) {
        return std::format(
            "the backup in {} does not have all of {} yet, so that file and all later ones are kept: update it with "
            "anel backup --update, or give it up with anel reader remove {}",
            slowest->backup, rotated_name(oldest), slowest->name);
    }
    return std::format(
        "the reader {0} has not read {1} yet, so that file and all later ones are kept: let the reader catch up, or "
        "run anel reader remove {0}",
        slowest->name, rotated_name(oldest));
}

std::string PruneReport::oversized_text(std::uint64_t limit) const {
    return std::format(
        "{} exceeds the retention limit, but predates it and contains recent messages, so it is kept until newer files "
        "reach the limit. To remove it now, run anel prune --retention-bytes {}",
        rotated_name(oldest), limit);
}

Result<void> allow_removal(const Folders& folders, std::uint64_t file, std::uint64_t limit) {
    ANEL_TRY(removal_permission(folders).remove());
    return removal_permission(folders).put(permission_text(file, limit));
}

Result<PruneReport> prune(const KnownLedger& known, const PruneOptions& options) {
    const auto ledger = ANEL_TRY(open_to_read(known));
    auto report = Pruner{ledger, ANEL_TRY(read_settings(ledger.folders)), options}.run();
    if (!report || options.dry_run) return report;
    auto trimmed = options.sweeps ? trim_last_entries(ledger.folders) : Result<void>{};
    if (!trimmed && trimmed.error().code != ErrorCode::disk_full) return forward_error(trimmed);
    if (!report->removed.empty() && ledger.file.identity().adopted_bytes > 0)
        ANEL_TRY(clear_old_ledgers(ledger.folders, report->removed.back().number));
    return report;
}

Result<DueText> count_due(const std::filesystem::path& folder, RetentionLimits limits, WallTime now_us) {
    const auto ledger = ANEL_TRY(open_to_read(folder));
    FolderReader reader{folder};
    if (const auto read = reader.refresh(); !read) return failure(ErrorCode::io_failed, read.error().text);
    const PruneOptions options{.limits = limits, .now_us = now_us};
    return Pruner{ledger, {}, options}.count_due(reader.end(), reader.last_round());
}

}  // namespace anel
