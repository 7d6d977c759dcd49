// The one checker of a ledger. A pass compares the output with the journal, the index and the checkpoint, and lists
// what it finds. `anel verify` prints the list, `repair` acts on it, and `backup` and `doctor` use it.
//
// It only reads, so the ring may be running.
#pragma once

#include <algorithm>
#include <filesystem>
#include <optional>

#include "ring/core/ledger.hpp"
#include "ring/os/byte_range.hpp"
#include "ring/services/inspect/progress.hpp"
#include "ring/services/reading/opened_ledger.hpp"

namespace anel {

enum class FindingKind {
    ledger_copied,    ///< `.anel` is not the one that was made here
    output_replaced,  ///< output.txt is not the ledger's own file
    output_missing,   ///< there is no output.txt
    file_missing,     ///< a rotated file is missing between others
    file_extra,       ///< a rotated file has text that the ledger does not know
    file_expired,     ///< a rotated file was put back after retention had removed it with its index
    differs,          ///< text is not what the journal has
    changed,          ///< text that is older than the journal is not what its checksum says
    unchecked,        ///< such text has no checksum, or is the rest of a round that was cut
    lost,             ///< such text is missing
    appended,         ///< somebody else wrote after the last round
    trailing,         ///< text after the last round that a power cut, a lost volume or a restore may have left
    index_differs,    ///< entries of rounds that the journal has are damaged or missing
    index_lost,       ///< older entries are, so readers cannot get those rounds
    word_index,       ///< the word index of an archive is damaged, or does not describe its messages
    sessions,         ///< the sessions of the journal and of the checkpoint do not add up
    incomplete,       ///< a backup lacks something that it has listed
    damaged,          ///< the pass could not go on
};

struct AuditFinding {
    FindingKind kind = FindingKind::damaged;
    bool is_fault = true;    ///< false: a sound ledger may look like this
    std::uint64_t file = 0;  ///< of the output; 0: it is about no single one
    ByteRange bytes{};       ///< as offsets of the output
    Sequence first{};        ///< of the messages in these bytes; 0: there are none, or they are not known
    Sequence last{};
    Round first_round{};
    Round last_round{};
    std::string text{};  ///< what is wrong
    std::string hint{};  ///< what to do, unless the text says that

    [[nodiscard]] std::string line() const { return hint.empty() ? text : text + ": " + hint; }
};

struct AuditReport {
    std::vector<AuditFinding> findings;
    std::optional<std::string> difference;  ///< the line of the first fault; none: all is well
    std::optional<Error> failure;           ///< why the pass ended early. The counts are then partial

    std::uint64_t segments = 0;
    std::uint64_t rounds = 0;    ///< whose records are not yet trimmed and were read
    std::uint64_t messages = 0;  ///< of those rounds
    Round first_round;           ///< the first of those rounds; 0: there are none
    Round last_round;            ///< the last decided round; 0: none
    Sequence last_sequence;
    std::optional<Round> checkpoint;
    std::uint64_t output_bytes = 0;   ///< length of the output up to the last round
    std::uint64_t adopted_bytes = 0;  ///< text that was there before the ledger was made
    std::uint64_t files = 1;          ///< files of the output that exist
    std::uint64_t archives = 0;       ///< how many of them are compressed
    std::uint64_t slow_archives = 0;  ///< how many of those have no seek table
    std::uint64_t removed_files = 0;  ///< the oldest files, which were removed
    std::uint64_t removed_bytes = 0;  ///< length of the removed files together
    std::uint64_t checked_from = 0;   ///< from this byte on, output was compared with checksums or records
    std::uint64_t exact_from = 0;     ///< from this byte on, with the records
    std::uint64_t filler_lines = 0;   ///< lines of blanks that power cuts left
    std::uint64_t filler_bytes = 0;
    std::uint64_t sessions = 0;        ///< client ids seen in the records
    std::uint64_t counted_rounds = 0;  ///< whose messages were counted against all sessions they changed
    bool is_backup = false;            ///< `anel backup` has made the folder, so it is no fault that it is a copy
    bool has_contents = false;         ///< that backup lists what it contains (backup_contents.hpp)
    bool is_of_replica = false;        ///< that backup may be of a ring on several machines
    bool last_round_pending = false;   ///< decided, not yet in output.txt: the next holder writes it
    bool awaits_recovery = false;      ///< a power cut or a lost volume explains all text that differs

    /// Adds a finding, or extends the last one if this continues it.
    void add(AuditFinding finding);
    [[nodiscard]] const AuditFinding* find(FindingKind kind) const {
        const auto found = std::ranges::find(findings, kind, &AuditFinding::kind);
        return found == findings.end() ? nullptr : &*found;
    }
    /// Whether there is a finding of any of these kinds.
    [[nodiscard]] bool has(std::same_as<FindingKind> auto... kinds) const { return ((find(kinds) != nullptr) || ...); }
    [[nodiscard]] std::vector<ByteRange> ranges(FindingKind kind) const;

    [[nodiscard]] bool is_restored() const { return has(FindingKind::ledger_copied, FindingKind::output_replaced); }
    /// Readers can get all that the ring wrote, from the output or at least from the journal.
    [[nodiscard]] bool has_all_text() const {
        using enum FindingKind;
        return !has(output_missing, lost, changed, unchecked, index_lost, incomplete, damaged);
    }
};

enum class AuditScope {
    all,
    all_of_any_copy,  ///< the same, but it is no fault that the folder is a copy, on which no node would start
    checksums,        ///< like `all`, but it does not rebuild intact word indexes, which only a forgery would call for
    journal,          ///< only the text that the journal still has; older text may be gone
};
/// Audits the ledger of a folder. An error means that there is nothing to audit: no folder, no ledger, or no right to
/// read it. Whatever is wrong with a ledger is a finding.
[[nodiscard]] Result<AuditReport> audit(const std::filesystem::path& folder, AuditScope scope = AuditScope::all,
                                        const Progress& progress = no_progress);
/// Audits a ledger that is already open. The ring may have moved on since.
[[nodiscard]] Result<AuditReport> audit(const LedgerView& view, OutputReader& output,
                                        AuditScope scope = AuditScope::all, const Progress& progress = no_progress);
/// As AuditScope::all_of_any_copy, but it leaves out the text before `from` that is older than the journal.
/// @param from  the end of a round
[[nodiscard]] Result<AuditReport> audit_copy_from(const LedgerView& view, OutputReader& output, const TextEnd& from,
                                                  const Progress& progress);

/// As in the enumeration.
[[nodiscard]] std::string_view name_of(FindingKind kind);
/// The report for people, line by line. It says which part was compared byte by byte, and which by checksums.
[[nodiscard]] std::vector<std::string> describe(const AuditReport& report);

}  // namespace anel
