// Finds missing or damaged files in a backup, and heals them from the source, as `anel repair --from` would.
#include <algorithm>
#include <format>
#include <set>

#include "common/files/io/bad_blocks.hpp"
#include "common/files/io/durable_file.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "store/backup/backup_steps.hpp"
#include "store/repair/healing/heal_steps.hpp"
#include "store/repair/surviving_journal.hpp"

namespace anel {
namespace {

class BackupCheck {
public:
    BackupCheck(const LedgerSnapshot& source, const LedgerSnapshot& old, const Position& end, const Progress& progress)
        : from_{source}, old_{old}, end_{end.round, end.sequence, end.output_end}, progress_{progress} {}

    Result<Healed> run(bool verifies) {
        // If the backup's list of contents is damaged, verify all files. This update will then write a new list.
        const auto listed = read_contents(folders_);
        if (listed && *listed) contents_ = **listed;
        healed_.series = contents_.series;
        verifies = verifies || !listed || !ANEL_TRY(folders_.anel.has(verified_marker));
        const auto faults = verifies ? ANEL_TRY(verify_old_text()) : std::vector<VerifyFinding>{};
        // Force a full check on every update until the faults are fixed.
        if (!faults.empty()) folders_.anel.try_remove(verified_marker);
        for (const auto& fault : faults) suspects_.insert(fault.file);
        for (const auto& gap : mark_.gaps) {
            if (verifies && gap.is_lost != 0) suspects_.insert(manifest_.with_offset(gap.bytes.begin).number);
        }
        remove_abandoned(folders_.data, "backup");
        const auto oldest = ANEL_TRY(old_.output().oldest()).number;
        for (const auto& file : manifest_) {
            const bool is_expected = contents_.is_listed() ? contents_.has_file(file.number) : file.number >= oldest;
            if (file == manifest_.back() || (is_expected && !ANEL_TRY(old_.output().is_expired(file.number))))
                ANEL_TRY(check(file));
        }
        if (faults.empty() && healed_.given_up > 0 && !healed_.replaced.empty())
            ANEL_TRY(verify_old_text());  // count again, because the source may have brought messages back
        const auto remaining = faults.empty() ? faults : ANEL_TRY(verify_old_text());
        healed_.is_verified = healed_.is_verified && remaining.empty();
        if (!remaining.empty() && healed_.damage.empty()) healed_.damage.push_back(remaining.front().text);
        return healed_;
    }

private:
    /// Verifies the backup's existing text. The result omits missing files, which the size check detects, and problems
    /// with files that the update replaces anyway.
    Result<std::vector<VerifyFinding>> verify_old_text() {
        auto report = ANEL_TRY(verify_ledger(folders_.path, VerifyScope::all_of_any_copy, progress_));
        healed_.given_up = report.given_up;
        std::erase_if(report.findings, [](const VerifyFinding& finding) {
            return !finding.is_fault || finding.kind == FindingKind::incomplete ||
                   finding.kind == FindingKind::file_missing;
        });
        return report.findings;
    }

    [[nodiscard]] std::optional<std::uint64_t> size_of(const std::string& name) const {
        const auto status = folders_.data.find(name);
        return status ? std::optional{status->bytes} : std::nullopt;
    }

    Result<void> check(const OutputFile& file) {
        const bool is_newest = file == manifest_.back();
        const auto end = is_newest ? end_ : end_before(manifest_.after(file.number));
        const std::string plain = is_newest ? output_name : rotated_name(file.number);
        const auto archive = archive_name(file.number);
        if (!is_newest && size_of(plain) && has_archive(from_.folders(), file.number)) {
            old_.close_rotated_files();  // some shares cannot delete an open file
            if (ANEL_TRY(swap_in_archive(from_.output(), folders_, file))) contents_.text.erase(archive);
        }
        const auto archive_bytes = is_newest ? std::nullopt : size_of(archive);
        auto name = archive_bytes || (contents_.text.contains(archive) && !size_of(plain)) ? archive : plain;
        auto bytes = name == plain                      ? end.offset - file.base
                     : contents_.text.contains(archive) ? contents_.text[archive].bytes
                                                        : *archive_bytes;
        const auto rounds = std::max(std::min(end.round, mark_.round).value, file.base_round) - file.base_round;
        const bool has_index = size_of(index_name(file.number)).value_or(0) >= rounds * offsetof(IndexEntry, round);
        if ((name == archive ? archive_bytes : size_of(name)) != bytes || !has_index ||
            suspects_.contains(file.number)) {
            const bool is_whole = ANEL_TRY(heal_file(file));
            if (const auto& now = !is_newest && size_of(archive) ? archive : plain; size_of(now)) name = now;
            if (is_whole) bytes = size_of(name).value_or(0);
            else
                healed_.damage.push_back(std::format("{} is {}",
                                                     is_newest ? plain : describe_rotated(manifest_, file.number),
                                                     size_of(name) ? "damaged" : "missing"));
        }
        if (!is_newest) healed_.text[name] = {bytes};
        return {};
    }

    /// Returns whether the file and its index are intact afterwards.
    Result<bool> heal_file(const OutputFile& file) {
        old_.close_rotated_files();
        if (!source_) {
            ANEL_TRY(check_manifest_is_whole(old_.view(), old_.output()));
            source_.emplace(ANEL_TRY(HealSource::open(from_.folders().path)));
        }
        const Healing healing{
            .ledger = old_, .end = end_, .source = *source_, .progress = progress_, .is_backup = true};
        // A file that is healed only in part has the right size, so only a full check can find it again.
        folders_.anel.try_remove(verified_marker);
        ANEL_TRY(folders_.anel.sync());
        HealReport report;
        IndexPlanner indexes{healing};
        ANEL_TRY(anel::heal_file(healing, indexes, file, report));
        old_.close_rotated_files();
        healed_.replaced.insert(healed_.replaced.end(), report.healed.begin(), report.healed.end());
        if (!report.left.empty() && !ANEL_TRY(old_.output().is_removed(file))) healed_.is_verified = false;
        return report.left.empty();
    }

    const LedgerSnapshot& from_;
    const LedgerSnapshot& old_;
    TextEnd end_;
    const Progress& progress_;
    const Folders& folders_ = old_.folders();
    Manifest manifest_ = old_.output().manifest();
    const CheckpointMark& mark_ = old_.mark();
    BackupContents contents_;
    std::set<std::uint64_t> suspects_;  ///< the files to heal even if their sizes are right
    std::optional<HealSource> source_;  ///< unset until a file needs healing

    Healed healed_;
};

}  // namespace

Result<Healed> heal_backup(const LedgerSnapshot& source, const LedgerSnapshot& old, bool verifies,
                           const Progress& progress) {
    BadBlocks bad_blocks;
    return BackupCheck{source, old, ANEL_TRY(old.end()), progress}.run(verifies);
}

}  // namespace anel
