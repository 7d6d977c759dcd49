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
#include "ring/ledger/journal/segment.hpp"
#include "ring/ledger/output_settings.hpp"
#include "ring/services/inspect/audit.hpp"

namespace anel {

enum class RepairMode {
    rewrite,  ///< write into output.txt what the journal still has
    adopt,    ///< and accept the rest
};

struct RepairOptions {
    std::filesystem::path folder;
    RepairMode mode = RepairMode::rewrite;
    bool dry_run = false;      ///< only check; nodes may be running
    bool accept_loss = false;  ///< adopt a backup even if it is incomplete
    bool keep_id = false;  ///< the folder is a copy of a replicated ledger, which continues (ring/services/replicated)
    /// Of the ledger that is made if the folder has text and no ledger. None: `jsonl` if the text begins with a brace.
    std::optional<OutputFormat> format{};
    OutputSettings settings{};  ///< for such a ledger, too
    Progress progress = no_progress;

    // For tests.
    FileSystem* files = nullptr;  ///< none: the real one
    std::optional<BootId> boot;   ///< instead of the machine's
};

/// What the audit found before the repair, and what was done about it.
struct RepairReport : AuditReport {
    explicit RepairReport(AuditReport found) : AuditReport{std::move(found)} {}

    std::vector<std::string> archives_put_aside;  ///< damaged ones, which were unpacked, by their new names
    bool is_bound_to_log = false;                 ///< so it cannot be adopted
    bool adopted = false;                         ///< a new ledger was made (would be, in a dry run)
    std::optional<std::string> old_ledger;        ///< the folder that now has the old one
    std::optional<OutputFormat> first_ledger;     ///< there was no old one, and the new one has this format

    /// Something differs that the journal has, or that a node makes again.
    [[nodiscard]] bool needs_rewrite() const {
        return has(FindingKind::differs, FindingKind::index_differs, FindingKind::word_index);
    }
    /// A plain repair writes only to the ledger's own file, and never after a hole, which the next check would miss.
    [[nodiscard]] bool may_rewrite() const {
        return !is_restored() && !has(FindingKind::output_missing, FindingKind::lost);
    }
    /// There is something that can only be accepted.
    [[nodiscard]] bool needs_adoption() const {
        return !has_all_text() || is_restored() || has(FindingKind::appended, FindingKind::sessions);
    }
    /// There is something that only the operator can fix.
    [[nodiscard]] bool needs_operator() const { return has(FindingKind::file_missing, FindingKind::file_extra); }
    /// A node of a replicated ledger takes such a folder over as it is. Text that only the journal has is no loss: a
    /// backup of a running node may end before the last text.
    [[nodiscard]] bool is_whole_copy() const {
        return has(FindingKind::ledger_copied) && has_all_text() && !has(FindingKind::trailing);
    }
};

/// `folder_unusable`: there is nothing to repair here, a node is running, or the folder is to be adopted but is a
/// replica. `ledger_damaged`: nothing on the volume can restore it; the text says what to do. Nothing was changed then.
/// `modified_externally`: the folder is to be adopted, but is an incomplete backup.
[[nodiscard]] Result<RepairReport> repair(const RepairOptions& options);

/// The report for people, line by line; the last one says how it ended.
[[nodiscard]] std::vector<std::string> describe(const RepairReport& report, const RepairOptions& options);

}  // namespace anel
