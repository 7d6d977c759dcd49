// Finds missing or damaged files in a backup, and copies them from the source again.
#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "ring/services/inspect/ledger_files.hpp"
#include "ring/tools/backup/backup_steps.hpp"

namespace anel {
namespace {

class Healer {
public:
    Healer(const LedgerView& from, OutputReader& output, DurableRounds& old, std::uint64_t output_end,
           const Progress& progress)
        : files_{from.files}, from_{from}, output_{output}, old_{old}, output_end_{output_end}, progress_{progress} {}

    Result<Healed> run(bool verifies) {
        // If the backup's list of contents is damaged, verify all files. This update will then write a new list.
        const auto listed = read_contents(files_, folders_);
        if (listed && *listed) contents_ = **listed;
        healed_.series = contents_.series;
        verifies = verifies || !listed || !ANEL_TRY(is_named(folders_.anel.get(), verified_marker));
        const auto faults = verifies ? ANEL_TRY(audit_old_text()) : std::vector<AuditFinding>{};
        // Force a full check on every update until the faults are fixed.
        if (!faults.empty()) files_.unlink(folders_.anel.get(), verified_marker);
        for (const auto& fault : faults)
            (fault.kind == FindingKind::index_lost ? bad_indexes_ : bad_text_).insert(fault.file);
        remove_abandoned(files_, folders_.data.get(), "backup");
        const auto oldest = ANEL_TRY(old_.output().oldest()).number;
        for (const auto& file : manifest_) {
            const auto known = healed_.damage.size();
            const bool is_expected = contents_.is_listed() ? contents_.has_file(file.number) : file.number >= oldest;
            if (file == manifest_.back() || (is_expected && !ANEL_TRY(old_.output().is_expired(file.number))))
                ANEL_TRY(heal(file));
            if (healed_.damage.size() > known) healed_.last_damaged = file.number;
        }
        const auto remaining = faults.empty() ? faults : ANEL_TRY(audit_old_text());
        healed_.is_verified = remaining.empty();
        for (const auto& fault : remaining) healed_.last_damaged = std::max(healed_.last_damaged, fault.file);
        if (!remaining.empty() && healed_.damage.empty()) healed_.damage.push_back(remaining.front().text);
        return healed_;
    }

private:
    /// Audits the backup's existing text. The result omits missing files, which the size check detects, and problems
    /// with files that the update replaces anyway.
    Result<std::vector<AuditFinding>> audit_old_text() {
        auto report = ANEL_TRY(audit(folders_.path, AuditScope::all_of_any_copy, progress_));
        std::erase_if(report.findings, [](const AuditFinding& finding) {
            return !finding.is_fault || finding.kind == FindingKind::incomplete ||
                   finding.kind == FindingKind::file_missing;
        });
        return report.findings;
    }

    [[nodiscard]] std::optional<std::uint64_t> size_of(const std::string& name) const {
        const auto status = status_at(folders_.data.get(), name.c_str());
        return status ? std::optional{status->bytes} : std::nullopt;
    }

    Result<void> heal(const OutputFile& file) {
        const bool is_newest = file == manifest_.back();
        const auto end = is_newest ? TextEnd{old_.last_round(), old_.last_sequence(), output_end_}
                                   : end_before(manifest_.after(file.number));
        ANEL_TRY(heal_index(file, std::min(end.round, mark_.round)));
        const std::string plain = is_newest ? output_name : rotated_name(file.number);
        const auto archive = archive_name(file.number);
        if (!is_newest && size_of(plain) && has_archive(from_.folders, file.number)) {
            old_.close_files();  // some shares cannot delete an open file
            if (ANEL_TRY(swap_in_archive(from_, output_, folders_, file))) contents_.text.erase(archive);
        }
        const auto archive_bytes = is_newest ? std::nullopt : size_of(archive);
        auto name = archive_bytes || (contents_.text.contains(archive) && !size_of(plain)) ? archive : plain;
        auto bytes = name == plain                      ? end.offset - file.base
                     : contents_.text.contains(archive) ? contents_.text[archive].bytes
                                                        : *archive_bytes;
        if (size_of(name) != bytes || bad_text_.contains(file.number)) {
            if (ANEL_TRY(has_original(file, end))) {
                name = ANEL_TRY(copy_text(file, end.offset - file.base));
                bytes = size_of(name).value_or(0);
                healed_.replaced.push_back(name);
            } else {
                healed_.damage.push_back(fmt::format("{} is {}",
                                                     is_newest ? plain : describe_rotated(manifest_, file.number),
                                                     size_of(name) ? "damaged" : "missing"));
            }
        }
        if (!is_newest) healed_.text[name] = {bytes};
        return {};
    }

    Result<void> heal_index(const OutputFile& file, Round last) {
        const auto rounds = last.value - std::min(last.value, file.base_round);
        const auto name = index_name(file.number);
        if (size_of(name).value_or(0) >= rounds * offsetof(IndexEntry, round) && !bad_indexes_.contains(file.number))
            return {};
        const bool is_whole = ANEL_TRY(copy_entries(from_, file, {file.base_round + 1}, last, folders_));
        if (is_whole) healed_.replaced.push_back(name);
        else healed_.damage.push_back(name + " is damaged or missing");
        return {};
    }

    /// Whether the source's text matches the backup's checksums. This check avoids replacing a damaged file with one
    /// that is even more damaged.
    Result<bool> has_original(const OutputFile& file, const TextEnd& end) {
        ReadAhead ahead;
        const auto read = original_from(0);
        for (Round round{file.base_round + 1}; round <= end.round; round = round.next()) {
            const auto entry = ANEL_TRY(old_.first_intact(round, round));
            if (!entry ||
                ANEL_TRY(crc_of_text(ahead, read, {entry->output_offset, entry->output_end()})) != entry->text_crc)
                return false;
        }
        for (const auto& gap : mark_.gaps) {
            const bool is_inside = gap.bytes.begin >= file.base && gap.bytes.end <= end.offset;
            if (is_inside && ANEL_TRY(crc_of_text(ahead, read, gap.bytes)) != gap.crc) return false;
        }
        return true;
    }

    ReadAt original_from(std::uint64_t base) {
        return [this, base](std::span<std::byte> into, std::uint64_t at) {
            const PermissionsFor reading{from_.folders.path};
            return output_.read(into, base + at);
        };
    }

    /// @return the name of the new file
    Result<std::string> copy_text(const OutputFile& file, std::uint64_t bytes) {
        const int data = folders_.data.get();
        const bool is_newest = file == manifest_.back();
        const auto archive = with_permissions_for(from_.folders.path,
                                                  [&] { return is_newest ? std::nullopt : output_.archive_of(file); });
        const std::string name = is_newest ? output_name
                                 : archive ? archive_name(file.number)
                                           : rotated_name(file.number);
        ANEL_TRY(archive ? copy_whole(files_, *archive, data, name)
                         : copy_bytes(files_, original_from(file.base), bytes, {}, data, name,
                                      permissions_of(data, output_name)));
        if (!is_newest) files_.unlink(data, (archive ? rotated_name(file.number) : archive_name(file.number)).c_str());
        return name;
    }

    FileSystem& files_;
    LedgerView from_;
    OutputReader& output_;  ///< the source's output
    DurableRounds& old_;
    std::uint64_t output_end_;
    const Progress& progress_;
    const Folders& folders_ = old_.ledger().folders;
    Manifest manifest_ = old_.output().manifest();
    CheckpointMark mark_ = old_.ledger().mark.value_or(CheckpointMark{});
    BackupContents contents_;
    std::set<std::uint64_t> bad_text_;
    std::set<std::uint64_t> bad_indexes_;
    Healed healed_;
};

}  // namespace

Result<bool> copy_entries(const LedgerView& from, const OutputFile& file, Round first, Round last, const Folders& to,
                          DurableRounds* preferred) {
    constexpr std::uint64_t entries_max = 100'000;  // limits memory use
    auto original = ANEL_TRY(
        with_permissions_for(from.folders.path, [&] { return IndexReader::open(from.files, from.folders, file); }));
    bool has_all = true;
    IndexWriter entries;
    for (Round round = first; round <= last; round = round.next()) {
        const bool is_known = preferred != nullptr && round <= preferred->last_round();
        const auto entry =
            ANEL_TRY(is_known ? preferred->first_intact(round, round) : original.first_intact(round, round));
        if (entry) entries.add(file, *entry);
        has_all = has_all && entry.has_value();
        if (round == last || round.value % entries_max == 0) ANEL_TRY(std::exchange(entries, {}).write(from.files, to));
    }
    return has_all;
}

Result<Healed> heal_backup(const LedgerView& from, OutputReader& output, DurableRounds& old, std::uint64_t output_end,
                           bool verifies, const Progress& progress) {
    return Healer{from, output, old, output_end, progress}.run(verifies);
}

}  // namespace anel
