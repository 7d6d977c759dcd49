// Checks a ledger by comparing the output with the journal, the index and the checkpoint. `anel verify` prints the
// findings, `repair` acts on them, and `backup` and `doctor` also use them.
//
// Verification is read-only, so it can run while the ring is running.
//
// All functions can fail with `unsupported` for another format version, or with `io_failed` if the journal changes
// faster than it can be read. Given a path, they fail with `folder_unusable` if it cannot be opened or has no ledger.
// Any other error becomes the report's `failure`.
#pragma once

#include <algorithm>
#include <filesystem>
#include <optional>

#include "common/base/progress.hpp"
#include "common/files/io/bytes.hpp"
#include "ring/core/ledger.hpp"
#include "ring/ledger/opened_ledger.hpp"

namespace anel {

enum class FindingKind {
    ledger_copied,    ///< `.anel` is a copy rather than the original
    output_replaced,  ///< output.txt was replaced with a different file
    output_missing,   ///< there is no output.txt
    file_missing,     ///< the sequence of rotated files has a gap
    file_extra,       ///< a rotated file contains more text than the ledger recorded
    file_expired,     ///< a rotated file was restored after retention deleted it and its index
    differs,          ///< the text differs from the journal
    changed,          ///< text that is no longer in the journal fails its checksum
    unchecked,        ///< text that is no longer in the journal cannot be verified by checksum
    lost,             ///< text is missing from the output and is no longer in the journal
    accepted_loss,    ///< an earlier repair or restore gave up some messages
    appended,         ///< another program wrote after the last round
    trailing,         ///< there is text after the last round, probably left by a crash or restore
    discarded,        ///< recovery has removed text from the output, and kept a copy
    index_differs,    ///< index entries are damaged or missing, but can be rebuilt from the journal
    index_lost,       ///< older index entries are damaged or missing, so their rounds are unreadable
    word_index,       ///< an archive's word index is damaged or does not match its messages
    sessions,         ///< the sessions in the journal and the checkpoint are inconsistent
    incomplete,       ///< a backup is missing part of its listed contents
    unreadable,       ///< a file has a block that the disk cannot read (bad_blocks.hpp)
    unerased,         ///< an erasure was interrupted, or has not reached this backup
    damaged,          ///< verification could not continue
};

struct VerifyFinding {
    FindingKind kind = FindingKind::damaged;
    bool is_fault = true;    ///< false if this can occur in a healthy ledger
    std::uint64_t file = 0;  ///< the affected output file, or 0 if no single file is affected
    ByteRange bytes{};       ///< the affected range of the output
    Sequence first{};        ///< the first affected message, or 0 if none is known
    Sequence last{};
    Round first_round{};
    Round last_round{};
    std::string text{};              ///< what is wrong
    std::string hint{};              ///< how to fix it, unless `text` already explains that
    std::filesystem::path path{};    ///< the file that is `unreadable`
    bool is_side_file = false;       ///< a backup's keys, settings or cursors cannot be confirmed by its list
    bool is_missing_secret = false;  ///< a backup lacks the ring's secret key or page token, which only a restore needs

    [[nodiscard]] std::string line() const { return hint.empty() ? text : text + ": " + hint; }
};

struct VerifyReport {
    std::vector<VerifyFinding> findings;
    std::optional<std::string> difference;  ///< describes the first fault, if any
    std::optional<Error> failure;           ///< set if verification stopped early, in which case the counts are partial

    std::uint64_t segments = 0;
    std::uint64_t rounds = 0;    ///< the number of rounds read from the journal
    std::uint64_t messages = 0;  ///< the number of messages read from the journal
    Round first_round;           ///< the first round read from the journal, or 0
    Round last_round;            ///< the last decided round, or 0
    Sequence last_sequence;
    std::optional<Round> checkpoint;
    std::uint64_t output_bytes = 0;   ///< length of the output up to the last round
    std::uint64_t adopted_bytes = 0;  ///< the size of the text that predates the ledger
    std::uint64_t files = 1;          ///< the number of existing output files
    std::uint64_t archives = 0;       ///< the number of compressed files
    std::uint64_t slow_archives = 0;  ///< the number of archives without a seek table
    std::uint64_t removed_files = 0;  ///< the number of files deleted from the start of the output
    std::uint64_t removed_bytes = 0;  ///< the total size of the deleted files
    std::uint64_t checked_from = 0;   ///< the output was verified from this offset onward
    std::uint64_t exact_from = 0;     ///< from this offset onward, it was compared byte for byte with the journal
    std::uint64_t given_up = 0;       ///< the number of messages whose loss was accepted earlier
    std::uint64_t filler_lines = 0;   ///< blank lines left by power cuts
    std::uint64_t filler_bytes = 0;   ///< the total size of those lines
    FolderKind folder_kind = FolderKind::live;
    bool is_backup = false;           ///< the files are a backup's, so they are expected to be copies
    bool has_contents = false;        ///< the backup has a list of contents (backup_contents.hpp)
    bool is_of_replica = false;       ///< the backup may have been taken from a replica
    bool last_round_pending = false;  ///< the last round is in the journal, but not yet in the output
    bool awaits_recovery = false;     ///< all differences could be due to a power cut or disk failure

    /// Adds a finding, merging it into the previous one if they are adjacent.
    void add(VerifyFinding finding);
    /// Adds a finding about `given_up`, unless it is 0.
    /// @param data  the data folder that a backup could heal
    void add_accepted_loss(const std::filesystem::path& data);
    [[nodiscard]] const VerifyFinding* find(FindingKind kind) const {
        const auto found = std::ranges::find(findings, kind, &VerifyFinding::kind);
        return found == findings.end() ? nullptr : &*found;
    }
    /// Whether there is a finding of any of these kinds.
    [[nodiscard]] bool has(std::same_as<FindingKind> auto... kinds) const { return ((find(kinds) != nullptr) || ...); }
    [[nodiscard]] std::vector<ByteRange> ranges(FindingKind kind) const;

    [[nodiscard]] bool is_restored() const { return has(FindingKind::ledger_copied, FindingKind::output_replaced); }
    /// Whether everything that the ring wrote is still readable, from either the output or the journal.
    [[nodiscard]] bool has_all_text() const {
        using enum FindingKind;
        return !has(output_missing, lost, changed, unchecked, index_lost, incomplete, damaged);
    }
    /// Whether there is damage that can be fixed from the journal, or by removing what the ring did not write.
    [[nodiscard]] bool needs_rewrite() const {
        using enum FindingKind;
        return has(differs, index_differs, word_index, file_extra, appended);
    }
    /// Whether the output can be rewritten without `--adopt`. The files must be the originals rather than copies, and
    /// no older text may be missing. Writing past missing text would extend the file and hide the loss from later
    /// checks.
    [[nodiscard]] bool may_rewrite() const {
        return !is_restored() && !has(FindingKind::output_missing, FindingKind::lost);
    }
    /// Whether there are problems that require `--adopt`.
    [[nodiscard]] bool needs_adoption() const {
        return !has_all_text() || is_restored() || has(FindingKind::sessions) ||
               (has(FindingKind::unreadable) && !needs_rewrite());
    }
    /// Whether there are missing files, which the operator must put back, heal or give up.
    [[nodiscard]] bool needs_operator() const { return has(FindingKind::file_missing); }
    /// Whether an adoption leaves messages unreadable that another copy of the ledger may still have.
    [[nodiscard]] bool gives_up_text() const {
        using enum FindingKind;
        return has(lost, changed, unchecked, index_lost);
    }
};

enum class VerifyScope {
    all,
    all_of_any_copy,  ///< like `all`, but does not treat it as an error if the folder is a copy
    checksums,        ///< like `all`, but verifies word indexes by checksum instead of rebuilding them
    journal,          ///< checks only the text that is still in the journal
};
/// Verifies the ledger in a folder. Problems with the ledger are reported as findings. An error means that nothing
/// could be verified, for example because the ledger does not exist or access was denied.
Result<VerifyReport> verify_ledger(const std::filesystem::path& folder, VerifyScope scope = VerifyScope::all,
                                   const Progress& progress = no_progress);
/// Verifies an open ledger, which the ring may have extended since it was opened.
/// @param from  the end of a round; the text before it is skipped unless it is still in the journal
Result<VerifyReport> verify_ledger(const LedgerView& view, OutputReader& output, VerifyScope scope = VerifyScope::all,
                                   const Progress& progress = no_progress, const TextEnd& from = {});

/// Gives an error about damage the hint that suits this folder.
[[nodiscard]] Error with_repair_hint(const DataFolder& folder, Error error);

/// Returns the enumerator's name.
[[nodiscard]] std::string_view name_of(FindingKind kind);
/// Formats the report as human-readable lines, including which ranges were compared byte for byte and which by
/// checksum.
[[nodiscard]] std::vector<std::string> describe(const VerifyReport& report);

}  // namespace anel
