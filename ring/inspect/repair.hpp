// `anel repair`: restores a data folder after something other than the ring has changed it, or accepts the folder as it
// is.
//
// A plain repair writes only what decided records say, so it can be interrupted at any moment and be run again. With
// `adopt`, output.txt as it stands becomes the truth, and a new ledger continues after it: docs/decisions/0018 says
// why.
#pragma once

#include <filesystem>

#include "ring/core/config.hpp"
#include "ring/core/ledger.hpp"
#include "ring/inspect/audit_index.hpp"
#include "ring/inspect/progress.hpp"
#include "ring/ledger/disk/byte_range.hpp"
#include "ring/ledger/journal/segment.hpp"

namespace anel {

enum class RepairMode {
    rewrite,  ///< write into output.txt what the journal still has
    adopt,    ///< and accept the rest
};

struct RepairOptions {
    std::filesystem::path folder;
    RepairMode mode = RepairMode::rewrite;
    bool dry_run = false;  ///< only check; nodes may be running
    bool keep_id = false;  ///< the folder is a copy of a replicated ledger, which continues (ring/replicated)
    /// Of the ledger that is made if the folder has text and no ledger. None: `jsonl` if the text begins with a brace.
    std::optional<OutputFormat> format{};
    Progress progress = no_progress;

    // For tests.
    FileSystem* files = nullptr;  ///< none: the real one
    std::optional<BootId> boot;   ///< instead of the machine's
};

struct RepairReport {
    std::optional<std::string> gap;    ///< a finished file is missing between others, which is no reason to refuse
    std::vector<ByteRange> rewritten;  ///< text that differs from the journal; written again if that is allowed
    std::vector<ByteRange> lost;       ///< missing text that is older than the journal; it becomes blanks when adopted
    std::vector<ByteRange> changed;    ///< text that differs and is older than the journal, in whole MiB
    std::vector<ByteRange> unchecked;  ///< text that no checksum covers: its MiB was cut, or the checksums are lost
    std::optional<ByteRange> after;    ///< text after the last round, which the ledger does not know
    std::optional<std::uint64_t> appended_at;     ///< where in output.txt somebody else's text begins
    std::optional<std::uint64_t> sums_lost_from;  ///< `.anel/blocks` ends at this byte of output.txt
    std::vector<IndexDamage> index_rewritten;     ///< entries that the journal has; written again with the text
    std::vector<IndexDamage> index_lost;          ///< older ones. Readers cannot number the messages of those rounds
    std::vector<std::string> archives_put_aside;  ///< damaged ones, which were unpacked, by their new names
    bool output_missing = false;
    bool output_replaced = false;
    bool ledger_copied = false;
    bool is_bound_to_log = false;    ///< so it cannot be adopted
    std::uint64_t journal_from = 0;  ///< the journal has all text from this byte on
    std::uint64_t output_end = 0;    ///< where the last round ends
    Round last_round;
    Sequence last_sequence;
    bool adopted = false;                      ///< a new ledger was made (would be, in a dry run)
    std::optional<std::string> old_ledger;     ///< the folder that now has the old one
    std::optional<OutputFormat> first_ledger;  ///< there was no old one, and the new one has this format

    [[nodiscard]] bool restored() const { return ledger_copied || output_replaced; }
    /// A plain repair writes only to the ledger's own file, and never after a hole, which the next check would miss.
    [[nodiscard]] bool may_rewrite() const { return !output_missing && !restored() && lost.empty(); }
    /// All text is there as it was written, in the output or at least in the journal.
    [[nodiscard]] bool has_all_text() const {
        return !output_missing && lost.empty() && changed.empty() && unchecked.empty();
    }
    /// There is something that can only be accepted.
    [[nodiscard]] bool needs_adoption() const {
        return !has_all_text() || restored() || sums_lost_from || appended_at || !index_lost.empty();
    }
    /// A node of a replicated ledger takes such a folder over as it is. Text that only the journal has is no loss: a
    /// backup of a running node may end before the last text.
    [[nodiscard]] bool is_whole_copy() const {
        return ledger_copied && has_all_text() && !after && !appended_at && !sums_lost_from && index_lost.empty();
    }
    /// Something differs that the journal has.
    [[nodiscard]] bool needs_rewrite() const { return !rewritten.empty() || !index_rewritten.empty(); }
};

/// `folder_unusable`: there is nothing to repair here, a node is running, or the folder is to be adopted and follows a
/// log. `ledger_damaged`: nothing on the volume can restore it; the text says what to do. Nothing was changed then.
[[nodiscard]] Result<RepairReport> repair(const RepairOptions& options);

/// The report for people, line by line; the last one says how it ended.
[[nodiscard]] std::vector<std::string> describe(const RepairReport& report, const RepairOptions& options);

}  // namespace anel
