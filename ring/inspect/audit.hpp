// `anel verify`: compares output.txt with the ledger, byte for byte. It only reads, so the ring may be running.
#pragma once

#include <filesystem>
#include <optional>

#include "ring/core/ledger.hpp"
#include "ring/inspect/progress.hpp"
#include "ring/ledger/disk/byte_range.hpp"
#include "ring/reading/opened_ledger.hpp"

namespace anel {

struct AuditReport {
    std::uint64_t segments = 0;
    std::uint64_t rounds = 0;    ///< whose records are kept and were read
    std::uint64_t messages = 0;  ///< of those rounds
    Round first_round;           ///< the first of those rounds; 0: there are none
    Round last_round;            ///< the last decided round; 0: none
    Sequence last_sequence;
    std::optional<Round> checkpoint;
    std::uint64_t output_bytes = 0;     ///< length of the output up to the last round
    std::uint64_t adopted_bytes = 0;    ///< text that was there before the ledger was made
    std::uint64_t files = 1;            ///< files of the output that exist
    std::uint64_t archives = 0;         ///< how many of them are compressed
    std::uint64_t slow_archives = 0;    ///< how many of those have no seek table
    std::uint64_t removed_files = 0;    ///< the oldest files, which were removed
    std::uint64_t removed_bytes = 0;    ///< length of the removed files together
    std::uint64_t exact_from = 0;       ///< from this byte on, output was compared with the records
    std::uint64_t block_bytes_end = 0;  ///< up to this byte, output was compared with a checksum for each MiB
    std::uint64_t filler_lines = 0;     ///< lines of blanks that power cuts left
    std::uint64_t filler_bytes = 0;
    std::uint64_t sessions = 0;             ///< client ids seen in the records
    std::uint64_t counted_rounds = 0;       ///< whose messages were counted against all sessions they changed
    std::uint64_t trailing_bytes = 0;       ///< after the last round: written meanwhile, or left by a power cut
    bool last_round_pending = false;        ///< decided, not yet in output.txt: the next holder writes it
    std::vector<ByteRange> faults;          ///< where text that is older than the journal differs, in whole MiB
    std::vector<std::string> unreadable;    ///< a line for each of the first runs of messages that cannot be read
    std::optional<std::string> difference;  ///< the first difference, and what to do; none: all is well
};

enum class AuditScope {
    all,
    all_of_any_copy,  ///< the same, but it is no fault that the folder is a copy, on which no node would start
    journal,          ///< only the text that the journal still has; older text may be gone
};
/// Audits the ledger of a folder. An error means that there is nothing to audit: no folder, no ledger, or no right to
/// read it. Whatever is wrong with a ledger is reported as a difference.
[[nodiscard]] Result<AuditReport> audit(const std::filesystem::path& folder, AuditScope scope = AuditScope::all,
                                        const Progress& progress = no_progress);
/// Audits a ledger that is already open. The ring may have moved on since.
[[nodiscard]] Result<AuditReport> audit(FileSystem& files, OpenedLedger& opened, AuditScope scope = AuditScope::all,
                                        const Progress& progress = no_progress);

/// The report for people, line by line. It says which part was compared byte by byte, and which by checksums.
[[nodiscard]] std::vector<std::string> describe(const AuditReport& report);

}  // namespace anel
