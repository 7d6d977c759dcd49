// Creates a ledger from the output files alone, for a folder that has no ledger or one of formats 1 to 7.
#pragma once

#include <functional>

#include "ring/ledger/index/round_index.hpp"
#include "store/read/sequence_set.hpp"
#include "store/repair/repair.hpp"
#include "store/verify/verify.hpp"

namespace anel {

// Finds the rounds in the output files of a folder, without a ledger.
//
// A `jsonl` line has its sequence, round and time. A `classic` message is numbered by counting, and gets the time of its
// file. The text has no checksums, so only well-formed rounds in rising order are taken, and the rest is reported.

struct TextScanOptions {
    std::optional<Sequence> first_sequence;  ///< the number of the oldest `classic` message
    bool was_rotated = false;                ///< output.txt is known not to be the first file
    bool is_checked = false;                 ///< an earlier scan has found every line well-formed
    std::function<Result<void>(const OutputFile&, const IndexEntry&)> on_round{};  ///< also called for empty rounds
    Progress progress = no_progress;
};

struct ScannedText {
    std::vector<OutputFile> files;                                  ///< oldest first; the last one is output.txt
    std::optional<OutputFormat> format;                             ///< unset if there is no message
    Sequence first;                                                 ///< the oldest message
    IndexEntry last{.first = {1}, .rising_from = {}, .round = {}};  ///< the last round
    std::uint64_t damaged_messages = 0;                             ///< how many follow that round
    std::uint64_t unnumbered_bytes = 0;                             ///< the size of other text before the first round
    SequenceSet erased;
    VerifyReport report;  ///< has the findings, and counts `messages` and `output_bytes`
};

/// Reads each file once, holds one round in memory, and changes nothing.
/// Fails with `folder_unusable` if the order or the numbers of the messages are unclear, or like ExcerptLines or
/// `on_round`.
Result<ScannedText> scan_text(const Folders& folders, const TextScanOptions& options);

struct RebuildPlan {
    TextScanOptions scan;
    ScannedText text;
    VerifyReport found;
    std::optional<OutputFormat> format;  ///< unset if nothing shows it, so that the default applies
    Rebuilt rebuilt;
};

/// Reads the text, and changes nothing. Fails with `folder_unusable` if there is neither text nor a ledger, or like
/// scan_text().
Result<RebuildPlan> plan_rebuild(const Folders& folders, const RepairOptions& options);

/// The caller must hold the folder's exclusive lock. It can be interrupted and run again.
/// Changes nothing if it fails with `ledger_damaged`, because the plan needs `accept_loss`. Also fails like
/// replace_ledger().
Result<void> rebuild(DataFolder& folders, const RebuildPlan& plan, const RepairOptions& options, const BootId& boot,
                     RepairReport& report);

}  // namespace anel
