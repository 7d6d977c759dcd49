#include "ring/retention/prune.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <limits>
#include <map>
#include <set>

#include "ring/ledger/journal/round_index.hpp"
#include "ring/reading/opened_ledger.hpp"
#include "ring/retention/free_in_steps.hpp"

namespace anel {
namespace {

/// The reader that is furthest behind, if it has not handled this message.
std::optional<ReaderName> slowest_before(const std::vector<ReaderName>& readers, Sequence last) {
    const auto slowest = std::ranges::min_element(readers, {}, &ReaderName::committed_to);
    return slowest != readers.end() && slowest->committed_to < last ? std::optional{*slowest} : std::nullopt;
}

class Pruner {
public:
    Pruner(FileSystem& files, const OpenedLedger& ledger, const PruneOptions& options)
        : files_{files},
          folders_{ledger.folders},
          manifest_{ledger.output.manifest()},
          checkpoint_{ledger.mark ? ledger.mark->round : Round{}},
          options_{options} {}

    Result<PruneReport> run() {
        using Obstacle = PruneReport::Obstacle;
        const auto rotated = ANEL_TRY(measure());
        const auto readers = ANEL_TRY(list_readers(files_, folders_));
        const auto old_files = count_old_files(manifest_, options_.limits.days, options_.now_us);
        for (const auto& [number, bytes] : rotated) {
            const auto& next = manifest_.after(number);
            const bool is_due = is_too_much() || number <= old_files;
            const bool is_checkpointed = checkpoint_.value > next.base_round;
            report_.slowest = slowest_before(readers, next.base_sequence);
            if (is_due && is_checkpointed && !report_.slowest && !options_.dry_run) {
                // We list the readers again, with a sync: one may just have been made, and after a power cut a cursor
                // that was not synced could fall back into this file.
                report_.slowest = slowest_before(ANEL_TRY(list_durable_readers(files_, folders_)), next.base_sequence);
            }
            if (!is_due || !is_checkpointed || report_.slowest || must_stop_) {
                report_.oldest = number;
                if (is_due && !is_checkpointed) report_.obstacle = Obstacle::checkpoint;
                if (is_due && report_.slowest) report_.obstacle = Obstacle::reader;
                return report_;
            }
            if (options_.dry_run ? text_bytes(number).has_value() : ANEL_TRY(remove(number))) {
                report_.removed.push_back(
                    {number, bytes, manifest_.file(number).base_sequence.next(), next.base_sequence});
            }
            report_.retained_bytes -= bytes;
        }
        if (is_too_much()) report_.obstacle = Obstacle::not_rotated;
        return report_;
    }

private:
    [[nodiscard]] bool is_too_much() const {
        return options_.limits.bytes != 0 && report_.retained_bytes > options_.limits.bytes;
    }

    /// In whole blocks. A quiet ring with short periods has files of a line or two, and those fill a disk, too.
    [[nodiscard]] std::optional<std::uint64_t> bytes_of_file(const std::string& name) const {
        constexpr std::uint64_t disk_block_bytes = 4096;
        const auto status = status_at(folders_.data.get(), name.c_str());
        if (!status) return std::nullopt;
        return (status->bytes + disk_block_bytes - 1) / disk_block_bytes * disk_block_bytes;
    }
    /// While a file has both names, only one counts: a moment later the other one is gone.
    [[nodiscard]] std::optional<std::uint64_t> text_bytes(std::uint64_t number) const {
        const auto plain = bytes_of_file(rotated_name(number));
        return plain ? plain : bytes_of_file(archive_name(number));
    }

    /// Sets `retained_bytes`. @return the bytes of each rotated file of which the text or the index is there
    Result<std::map<std::uint64_t, std::uint64_t>> measure() {
        const std::uint64_t newest = manifest_.back().number;
        auto numbers = ANEL_TRY(list_indexed(files_, folders_));
        const auto names = ANEL_TRY(list_names(folders_.data.get(), "the data folder"));
        for (const auto& name : names) numbers.push_back(rotated_number(name).value_or(0));
        std::map<std::uint64_t, std::uint64_t> rotated;
        for (const auto number : numbers) {
            if (number == 0 || number >= newest || rotated.contains(number)) continue;
            const auto text = text_bytes(number);
            const auto index = bytes_of_file(index_name(number));
            if (text || index) report_.retained_bytes += rotated[number] = text.value_or(0) + index.value_or(0);
        }
        for (const auto& name : {std::string{output_name}, index_name(newest)}) {
            report_.retained_bytes += bytes_of_file(name).value_or(0);
        }
        return rotated;
    }

    /// The text goes first, and durably. So a reader that opens a file's index and then finds its text has both.
    /// @return false: the text was gone already
    Result<bool> remove(std::uint64_t number) {
        const int data = folders_.data.get();
        std::vector<Descriptor> removed;
        // The plain file goes first, then the temporary archive, then the archive. So a paused compressor has nothing
        // left to rename.
        for (const auto& name : {rotated_name(number), temporary_archive_name(number), archive_name(number)}) {
            auto file = open_to_free(name);
            if (files_.unlink(data, name.c_str()) == 0) removed.push_back(std::move(file));
            else if (errno != ENOENT) return io_failure("remove " + name, errno);
        }
        if (files_.fsync(data) != 0) return io_failure("sync the data folder", errno);
        for (auto& file : removed) free_gradually(std::move(file));
        auto index = open_to_free(index_name(number));
        // A delayed checkpoint may have made this index again after the file's entry in the manifest was trimmed.
        const auto gone = manifest_.is_trimmed(number) ? OutputFile{.number = number} : manifest_.file(number);
        auto dropped = drop_index(files_, folders_, gone, manifest_.after(number));
        if (dropped) free_gradually(std::move(index));
        if (dropped) dropped = trim_manifest(files_, folders_.anel.get(), number);
        // On a full disk removing the next file may free the space that this needs. The next call finds the index
        // again.
        if (!dropped && dropped.error().code != ErrorCode::disk_full) return forward_error(dropped);
        return !removed.empty();
    }

    /// Opens a large file, so that it can be shrunk in steps after the unlink. Invalid: the unlink is to free it all.
    Descriptor open_to_free(const std::string& name) {
        if (!options_.pause || bytes_of_file(name).value_or(0) <= free_step_bytes) return {};
        auto fd = open_existing(files_, folders_.data.get(), name, O_RDWR | O_NOFOLLOW);
        return fd ? std::move(*fd) : Descriptor{};
    }

    void free_gradually(Descriptor file) {
        must_stop_ = must_stop_ || !free_in_steps(files_, std::move(file), options_.pause);
    }

    FileSystem& files_;
    const Folders& folders_;
    const Manifest& manifest_;
    Round checkpoint_;
    const PruneOptions& options_;
    PruneReport report_;
    bool must_stop_ = false;
};

}  // namespace

std::uint64_t count_old_files(const Manifest& manifest, std::uint64_t days, WallTime now_us) {
    constexpr auto day_us = static_cast<WallTime>(seconds_of_day) * 1'000'000;
    std::set<WallTime> days_since;
    // A file counts as rotated at the earliest start of all later ones. So one time in the future cannot stall retention.
    WallTime rotated_us = std::numeric_limits<WallTime>::max();
    for (auto next = manifest.end() - 1; next != manifest.begin() && days != 0; --next) {
        days_since.insert(next->begun_us / day_us);
        rotated_us = std::min(rotated_us, next->begun_us);
        if (days_since.size() > days && rotated_us <= now_us - static_cast<WallTime>(days) * day_us)
            return next->number - 1;
    }
    return 0;
}

std::string PruneReport::held_text() const {
    return fmt::format(
        "the reader {0} has not read {1} yet, so that file and all later ones stay: let it catch up, or "
        "run anel reader remove {0}",
        slowest->name, rotated_name(oldest));
}

Result<PruneReport> prune(FileSystem& files, const std::filesystem::path& folder, const PruneOptions& options) {
    const auto ledger = ANEL_TRY(open_to_read(files, folder));
    return Pruner{files, ledger, options}.run();
}

}  // namespace anel
