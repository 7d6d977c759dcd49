// `anel repair` fixes a data folder that was modified externally, or accepts the folder as it is.
//
// By default, a repair only rewrites data from the journal, so it is safe to interrupt and rerun. With `adopt`, the
// current output.txt becomes authoritative, and a new ledger continues from its end (docs/internals/decisions/0018).
#pragma once

#include <filesystem>

#include "common/files/io/boot_id.hpp"
#include "ring/core/config.hpp"
#include "ring/core/ledger.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/repair/healing/heal.hpp"
#include "store/verify/verify.hpp"

namespace anel {

enum class RepairMode {
    rewrite,  ///< restore output.txt from the journal where possible
    adopt,    ///< also accept whatever cannot be restored
};

struct RepairOptions {
    std::filesystem::path folder;
    RepairMode mode = RepairMode::rewrite;

    bool accept_loss = false;  ///< adopt even an incomplete backup or a damaged ledger (salvage.hpp)
    bool keep_id = false;      ///< keep the ledger id, because the folder will rejoin its replicated log
    /// The caller has made or checked this copy, which may still be unfinished. Its old ledger is not kept.
    bool is_own_copy = false;
    /// The copy given with `--from`, or empty. An adoption heals from it what it would otherwise give up.
    std::filesystem::path source{};
    /// The format to use if the folder has no ledger, or if neither a damaged ledger nor its text shows the format.
    std::optional<OutputFormat> format{};
    std::optional<Sequence> first_sequence{};  ///< the oldest message, if the ledger is rebuilt from `classic` text
    OutputSettings settings{};                 ///< the initial settings, if the folder has no ledger
    Progress progress = no_progress;

    // For tests.
    std::optional<BootId> boot{};  ///< overrides the machine's boot id

    [[nodiscard]] Intent intent() const {
        return is_own_copy ? Intent::salvage : mode == RepairMode::adopt ? Intent::adopt : Intent::repair;
    }
};

/// What a ledger that is rebuilt from the text has.
struct Rebuilt {
    Sequence first;              ///< the oldest message, or 0 if the text has none
    bool needs_consent = false;  ///< some messages may be lost, so it needs `accept_loss`
    bool had_ledger = false;     ///< the folder has a ledger of formats 1 to 7
    bool has_keys = false;
    bool has_settings = false;
};

/// A step that has to be applied before the rest of a repair can be planned. None of them gives up any text.
enum class Preparation {
    migrate,               ///< from format 8
    settle_backup,         ///< see settle_locked_backup()
    finish_replacement,    ///< of the ledger, by an interrupted adoption
    finish_rotation,       ///< the newest segment's file has not become output.txt
    restore_last_block,    ///< see last_block.hpp
    repair_records,        ///< from their text in the output
    create_missing_files,  ///< as empty ones, so that their text counts as lost
};
/// Returns the enumerator's name.
[[nodiscard]] std::string_view name_of(Preparation preparation);

/// What verification found before the repair, and what was done about it. It is only shown; RepairPlan decides.
struct RepairReport : VerifyReport {
    explicit RepairReport(VerifyReport found) : VerifyReport{std::move(found)} {}

    bool is_applied = false;                      ///< false in a plan, which says what would be done
    std::optional<Preparation> preparation;       ///< the first step of a plan, if the rest depends on it
    std::vector<std::string> archives_put_aside;  ///< the new names of damaged archives that were unpacked
    std::vector<std::string> saved_text;          ///< the paths of the copies of text that was overwritten
    HealReport healing;                           ///< what an adoption has healed from the source
    std::vector<Round> repaired_records;  ///< the rounds whose damaged journal records were rebuilt from the output
    bool adopted = false;                 ///< a new ledger was created (in a plan: would be created)
    bool is_loss_healed = false;          ///< after the adoption, `--from` brought back every message that was given up
    std::optional<std::string> old_ledger;     ///< the folder to which the old ledger was moved
    std::optional<OutputFormat> first_ledger;  ///< the new ledger's format, if the folder had no ledger before
    bool is_format_unknown = false;            ///< nothing showed the format, so the new ledger has the default one
    std::optional<Rebuilt> rebuilt;            ///< set together with `first_ledger`
    bool is_migrated = false;  ///< the ledger had format 8 (in a plan: has it, so nothing else was checked)
    bool was_replica = false;  ///< an earlier version kept the folder as a replica, and now it is standalone

    /// Whether nodes can use the folder afterwards, with all that it is known to have.
    [[nodiscard]] bool leaves_usable_folder() const {
        return adopted || (!rebuilt && !needs_adoption() && !needs_operator());
    }
};

/// Returns what repair() would do. Changes nothing, so nodes may be running.
/// Fails with `folder_unusable` if there is nothing to repair, or adoption was requested for a replica. Fails with
/// `ledger_damaged` or `modified_externally` if the plan would need `accept_loss`, and with `io_failed` or `unsupported`.
Result<RepairReport> preview_repair(const RepairOptions& options);

/// Locks the folder, makes a plan, and applies it.
/// Fails like preview_repair(), or with `folder_unusable` if a node is running. Also fails like heal_new_ledger(), with
/// `disk_full` or `sync_failed`, with `modified_externally` for changes that it cannot undo, or with `try_again` if
/// another program is still appending to output.txt.
Result<RepairReport> repair(const RepairOptions& options);
/// Like repair(), but applies only the preparations, and returns the rest of the plan.
Result<RepairReport> prepare_repair(const RepairOptions& options);

/// Formats the report as human-readable lines, ending with the outcome.
[[nodiscard]] std::vector<std::string> describe(const RepairReport& report, const RepairOptions& options);

}  // namespace anel
