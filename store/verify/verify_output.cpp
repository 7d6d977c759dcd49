#include "store/verify/verify_output.hpp"

#include <algorithm>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/bad_blocks.hpp"
#include "common/reading/source.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/output/removals.hpp"
#include "store/search/word_index.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

/// Verifies one output file against its checksums, for text that is no longer in the journal.
class FileVerifier {
public:
    FileVerifier(const OutputReader& output, const OutputFile& file, std::uint64_t size, VerifyReport& report)
        : output_{output}, file_{file}, file_end_{file.base + size}, report_{report} {}

    /// @param must_have_sum  whether to report a missing checksum; none exist before the first checkpoint
    Result<void> check(const TextPart& part, bool must_have_sum) {
        const auto [begin, end] = part.bytes;
        const std::uint64_t present_end = std::clamp(file_end_, begin, end);
        if (present_end < end || !part.crc || !must_have_sum) {
            if (must_have_sum) add(FindingKind::unchecked, {begin, present_end}, part);
            add(FindingKind::lost, {present_end, end}, part);
        } else if (!part.matches(ANEL_TRY(crc_of_text(ahead_, read_, part.bytes))) &&
                   !ANEL_TRY(output_.is_removed(file_))) {
            add(FindingKind::changed, part.bytes, part);
        }
        return {};
    }

private:
    void add(FindingKind kind, const ByteRange& bytes, const TextPart& part) {
        if (bytes.begin == bytes.end) return;
        VerifyFinding finding{.kind = kind, .file = file_.number, .bytes = bytes};
        if (part.entry && part.entry->count > 0) {
            finding.first = part.entry->first;
            finding.last = part.entry->last();
        }
        report_.add(std::move(finding));
    }

    const OutputReader& output_;
    const OutputFile& file_;
    std::uint64_t file_end_;  ///< the output offset at which the file actually ends
    VerifyReport& report_;
    ReadAhead ahead_;
    /// Keeps read-ahead within this file. Reading from the next file would close this one, and retention might delete
    /// it before we could reopen it.
    ReadAt read_ = [this](std::span<std::byte> into, std::uint64_t at) {
        return output_.read(into.first(std::min<std::uint64_t>(into.size(), output_.end_of(file_.number) - at)), at);
    };
};

void explain_finding(VerifyFinding& finding, const OutputReader& output, const std::filesystem::path& folder,
                     bool needs_source) {
    using enum FindingKind;
    // With the nodes stopped, --from also does the work of a plain repair, so one command fixes everything.
    finding.hint = (finding.kind == differs ? "stop all nodes and run " : "run ") + heal_command(folder);
    if (!needs_source) finding.hint = hints::repair(folder);
    const auto [begin, end] = finding.bytes;
    const auto sequences = finding.first.value == 0 ? "" : sequences_text(finding.first, finding.last);
    if (finding.kind == index_differs || finding.kind == index_lost) {
        finding.text = std::format("{} is damaged or missing (rounds {} to {})", index_name(finding.file),
                                   finding.first_round.value, finding.last_round.value);
    } else if (finding.kind == word_index) {
        finding.text = std::format("{} is not the word index of {}, so a search may be slow or miss messages",
                                   word_index_name(finding.file), archive_name(finding.file));
        finding.hint =
            std::format("run rm -f {}, and a node will rebuild it", (folder / word_index_name(finding.file)).string());
    } else if (finding.kind == differs) {
        finding.text = sequences.empty()
                           ? std::format("byte {} of the output should be blank", begin)
                           : std::format("{}: byte {} of the output differs from what round {} wrote there", sequences,
                                         begin, finding.first_round.value);
    } else {
        const auto& file = output.manifest().file(finding.file);
        const auto* what = finding.kind == changed ? "was changed in"
                           : finding.kind == lost  ? "lacks"
                                                   : "has no usable checksum for";
        finding.text = std::format("{}{}{} {} bytes {} to {}", sequences,
                                   sequences.empty() ? "" : " cannot be read: ", output.name_of(file), what,
                                   begin - file.base, end - file.base);
    }
}

}  // namespace

std::string heal_command(const std::filesystem::path& folder) {
    return std::format("anel repair {} --from BACKUP", folder.string());
}

Result<void> verify_manifest(const Folders& folders, const OutputReader& output, const TextEnd& from,
                             VerifyReport& report) {
    const auto& manifest = output.manifest();
    const auto names = ANEL_TRY(folders.data.names());
    for (const auto& name : names) {
        const auto number = rotated_number(name).value_or(0);
        if (number == 0 || !ANEL_TRY(output.is_expired(number)) || !folders.data.find(name)) continue;
        report.add({.kind = FindingKind::file_expired,
                    .is_fault = false,
                    .text = name + " was restored after retention had removed it, so Anel ignores it",
                    .hint = "read it with zstdcat or cat, or run anel read on the backup that it came from"});
    }
    std::optional<std::uint64_t> gone;
    // Go from newest to oldest, so that concurrent deletion of the oldest files never looks like a gap.
    for (auto next = manifest.end() - 1; next != manifest.begin() && next->base >= from.offset; --next) {
        const auto& file = *std::prev(next);
        const auto size = ANEL_TRY(output.size_of(file));
        const auto name = rotated_name(file.number);
        const std::uint64_t bytes = output.end_of(file.number) - file.base;
        if (!size) {
            gone = file.number;
            report.removed_files += next->number - file.number;
            report.removed_bytes += bytes;
            continue;
        }
        ++report.files;
        if (const auto missing = std::exchange(gone, std::nullopt)) {
            report.add({.kind = FindingKind::file_missing,
                        .text = (report.is_backup ? describe_rotated(manifest, *missing) : rotated_name(*missing)) +
                                " is missing, although older and newer files exist",
                        .hint = "run " + heal_command(folders.path)});
            report.removed_files = report.removed_bytes = 0;  // files in a gap are missing, not removed
        }
        const auto add_extra = [&](std::string text) {
            report.add({.kind = FindingKind::file_extra,
                        .file = file.number,
                        .text = std::move(text),
                        .hint = std::format("{}, which keeps a copy of the file, or run {}",
                                            hints::repair(folders.path), heal_command(folders.path))});
        };
        // Check only for files that are too long. Short files are reported later, when their contents are checked.
        if (const auto end = ANEL_TRY(output.archive_end(file))) {
            ++report.archives;
            report.slow_archives += end->has_table ? 0 : 1;
            if (*size < bytes || (*size == bytes && end->is_clean)) continue;
            add_extra(archive_name(file.number) +
                      " contains more text than the ring wrote, or is damaged after its text");
        } else if (*size > bytes) {
            add_extra(std::format("{} has {}, but the ring wrote {}", name, plural(*size, "byte"), bytes));
        }
    }
    if (const auto missing = gone ? ANEL_TRY(output.first_missing()) : std::nullopt) {
        report.add({.kind = FindingKind::file_missing,
                    .text = describe_rotated(manifest, missing->number) + std::string{missing_oldest},
                    .hint = missing_oldest_hint(folders.path)});
        report.removed_files = missing->number - 1;
        report.removed_bytes = missing->base;
    }
    return {};
}

Result<void> verify_older_text(const LedgerSnapshot& snapshot, const TextEnd& from, const Progress& progress,
                               VerifyReport& report) {
    const auto& output = snapshot.output();
    const auto retained_from = ANEL_TRY(output.begin());
    const auto& journal = snapshot.journal_begin();
    const TextEnd until{journal.round, journal.sequence, journal.output_end};
    for (const auto& file : output.manifest()) {
        if (file.base < retained_from || file.base > until.offset) continue;
        if (output.end_of(file.number) < from.offset) continue;
        // If retention deletes the file and its index from here on, explain_findings() drops what we make of that.
        const bool is_newest = file.number == output.newest().number;
        const auto size =
            is_newest ? std::optional{ANEL_TRY(output.size()) - file.base} : ANEL_TRY(output.size_of(file));
        if (!size) continue;
        FileVerifier text{output, file, *size, report};
        std::uint64_t indexed = 0;
        bool is_index_intact = true;
        const auto check = [&](const TextPart& part) {
            if (part.entry) indexed += part.entry->count;
            progress("checking", part.bytes.end - retained_from, until.offset - retained_from);
            return text.check(part, snapshot.has_checkpoint());
        };
        const auto bad_entry = [&](Round round) {
            is_index_intact = false;
            report.add(
                {.kind = FindingKind::index_lost, .file = file.number, .first_round = round, .last_round = round});
            return Result<void>{};
        };
        ANEL_TRY(snapshot.for_each_part(file, until, {check, bad_entry}, from));
        // A round that was given up has an empty index entry, but its sequences stay used.
        const auto last = snapshot.end_of(file, until).sequence;
        const auto accounted_for = (from.offset > file.base ? from.sequence : file.base_sequence).value + indexed;
        if (is_index_intact && last.value > accounted_for) report.given_up += last.value - accounted_for;
    }
    if (snapshot.has_checkpoint()) report.checked_from = std::max(retained_from, std::min(from.offset, until.offset));
    return {};
}

void report_discarded_text(const Folders& folders, VerifyReport& report) {
    const auto copies = list_discarded_text(folders).value_or(std::vector<std::string>{});
    if (copies.empty() || report.has(FindingKind::discarded)) return;
    report.add({.kind = FindingKind::discarded,
                .is_fault = false,
                .text = std::format("text that recovery removed from the output is saved in {}",
                                    (folders.path / discarded_folder).string())});
}

void report_bad_blocks(const DataFolder& folder, VerifyReport& report) {
    const auto hint = folder.suited(hints::salvage(folder.path)).text;
    for (const auto& path : BadBlocks::take_files())
        report.add(
            {.kind = FindingKind::unreadable, .text = path + " has an unreadable block", .hint = hint, .path = path});
}

void verify_word_indexes(const LedgerView& view, VerifyScope scope, const Progress& progress, VerifyReport& report) {
    // Ignore indexes that this user cannot list or read, because the user's searches ignore them too.
    const auto files = list_word_indexes(view.folders).value_or(std::vector<std::uint64_t>{});
    FolderReader reader{view.folders.path};
    for (std::size_t done = 0; const auto file : files) {
        progress("checking word indexes", done++, files.size());
        if (!reader.refresh() || (scope == VerifyScope::checksums && read_word_index(reader, file))) continue;
        if (has_wrong_word_index(reader, file)) report.add({.kind = FindingKind::word_index, .file = file});
    }
}

Result<void> explain_findings(const LedgerView& view, const OutputReader& output, VerifyReport& report) {
    using enum FindingKind;
    const bool needs_source = report.has(changed, lost, unchecked, index_lost);
    for (auto& finding : report.findings) {
        if (finding.file != 0 && finding.text.empty())
            explain_finding(finding, output, view.folders.path, needs_source);
    }
    if (!report.has(index_differs, index_lost)) return {};
    // Reopen the output, because the file that we opened as output.txt may since have been rotated and deleted along
    // with its index.
    const auto now = ANEL_TRY(OutputReader::open(view.folders));
    std::erase_if(report.findings, [&](const VerifyFinding& finding) {
        const bool needs_index =
            finding.kind == index_differs || finding.kind == index_lost || finding.kind == unchecked;
        return needs_index && now && now->is_removed(OutputFile{.number = finding.file}).value_or(false);
    });
    return {};
}

}  // namespace anel
