#include "store/repair/plan.hpp"

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/folder_version.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_block.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/repair/damage.hpp"
#include "store/repair/earlier/format_8.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

/// Each step fails with the damage that it meets.
class Examiner {
public:
    Examiner(DataFolder& folders, const BootId& boot, const RepairOptions& options, const std::set<Preparation>& done,
             Diagnosis& found)
        : folders_{folders}, boot_{boot}, options_{options}, done_{done}, found_{found} {}

    Result<void> run() {
        if (folders_.anel.valid()) found_.file = ANEL_TRY(LedgerFile::open(folders_, false));
        if (!found_.file) return check_no_remains(folders_);
        ANEL_TRY(check_inner_folders(folders_));
        found_.output = ANEL_TRY(OutputReader::open(folders_));
        if (!found_.output) found_.output = ANEL_TRY(OutputReader::open_without_newest(folders_));
        const LedgerView view{folders_, *found_.file, boot_};
        // Only an adoption may create output.txt, and every preparation needs it.
        const bool may_prepare = found_.output->has_newest() || options_.mode == RepairMode::adopt;
        if (may_prepare && ANEL_TRY(find_obstacle(view))) return {};

        auto report = ANEL_TRY(verify_ledger(view, *found_.output, VerifyScope::checksums, options_.progress));
        if (!report.failure) {
            found_.findings = std::move(report);
            return {};
        }
        found_.patches = ANEL_TRY(plan_record_repair(view, *found_.output, text_from(*found_.output)));
        if (may_prepare && needs(Preparation::repair_records, !found_.patches.empty())) return {};
        return std::unexpected{*report.failure};
    }

private:
    bool needs(Preparation preparation, bool is_due) {
        if (is_due && !done_.contains(preparation)) found_.obstacle = preparation;
        return found_.obstacle.has_value();
    }

    Result<bool> find_obstacle(const LedgerView& view) {
        const auto snapshot = ANEL_TRY(LedgerSnapshot::take(view, *found_.output));
        if (needs(Preparation::finish_rotation, ANEL_TRY(has_unfinished_rotation(snapshot)))) return true;
        const LastBlockReader block{folders_, *found_.output, snapshot.mark()};
        return needs(Preparation::restore_last_block, ANEL_TRY(block.is_lost(view.file.identity().format)));
    }

    /// The manifest's last entry may also be damaged, so that output.txt is mistaken for the file before it.
    Result<bool> has_unfinished_rotation(const LedgerSnapshot& snapshot) const {
        const auto& output = snapshot.output();
        const auto next = snapshot.manifest().back();
        if (next.number != output.newest().number + 1 || RegisterFiles::has_node(folders_.path)) return false;
        // After a reboot, the previous output file may be incomplete. The ring repairs it, and finishes the rotation.
        if (snapshot.is_after_reboot() && options_.mode != RepairMode::adopt) return false;
        if (ANEL_TRY(output.waits(next))) ANEL_TRY(output.check_rotated_name());
        return true;
    }

    DataFolder& folders_;
    const BootId& boot_;
    const RepairOptions& options_;
    const std::set<Preparation>& done_;
    Diagnosis& found_;
};

/// Fails with `io_failed`, or with `unsupported` for a folder of another version.
Result<Diagnosis> diagnose(DataFolder& folders, const BootId& boot, const RepairOptions& options,
                           const std::set<Preparation>& done) {
    Diagnosis found;
    const auto examined = Examiner{folders, boot, options, done, found}.run();
    // `.anel/ledger` has the version of the whole folder. If that is ours, another file's version must be damaged.
    if (!examined && examined.error().code == ErrorCode::unsupported && found.file) found.damage = examined.error();
    else found.damage = ANEL_TRY(damage_in(examined));
    return found;
}

class Planner {
public:
    Planner(const RepairOptions& options, const std::set<Preparation>& done, RepairPlan& plan)
        : options_{options}, done_{done}, plan_{plan} {}

    Result<void> run() {
        if (prepares(Preparation::migrate, adopts_alone_ && ANEL_TRY(needs_migration(folders_)))) {
            report_.is_migrated = true;
            report_.was_replica = folders_.is_replicated();
            return {};
        }
        if (adopts_alone_ && old_format_of(folders_)) return choose_rebuild();
        ANEL_TRY(check_folder_version(folders_));
        if (prepares(Preparation::settle_backup, ANEL_TRY(is_unsettled_backup(folders_))) ||
            prepares(Preparation::finish_replacement, ANEL_TRY(has_unfinished_replacement(folders_)))) {
            return {};
        }
        plan_.diagnosis = ANEL_TRY(diagnose(folders_, plan_.boot, options_, done_));
        return choose_cure(plan_.diagnosis);
    }

private:
    bool prepares(Preparation preparation, bool is_due) {
        if (is_due && !done_.contains(preparation)) plan_.preparation = preparation;
        return plan_.preparation.has_value();
    }

    Result<void> choose_cure(const Diagnosis& found) {
        if (found.findings) return choose_rewrite_or_adoption(*found.findings, *found.output);
        if (found.damage) return choose_salvage(*found.damage);
        if (!found.obstacle) return choose_rebuild();
        plan_.preparation = found.obstacle;
        if (found.obstacle != Preparation::repair_records) return {};
        for (const auto& patch : found.patches) report_.repaired_records.push_back(patch.round);
        return {};
    }

    Result<void> choose_rewrite_or_adoption(const VerifyReport& findings, const OutputReader& output) {
        report_ = RepairReport{findings};
        if (adopts_ && !options_.accept_loss) ANEL_TRY(check_restorable(findings));
        const bool needs_new_ledger = findings.needs_adoption() || findings.has(FindingKind::appended) ||
                                      folders_.kind() == FolderKind::moved ||
                                      (options_.accept_loss && findings.needs_operator());
        if (!adopts_ || !needs_new_ledger) {
            if (findings.may_rewrite() && findings.needs_rewrite()) plan_.cure = RepairPlan::Rewrite{};
            return {};
        }
        if (const auto* bad = findings.find(FindingKind::unreadable); bad != nullptr && !options_.accept_loss)
            return ledger_damaged(bad->text, hints::salvage(folders_.path));
        report_.adopted = true;
        plan_.cure = RepairPlan::Adopt{};
        return plan_missing_files(findings, output);
    }

    Result<void> choose_salvage(const Error& damage) {
        if (!folders_.anel.valid() || !options_.accept_loss || options_.keep_id) return std::unexpected{damage};
        auto salvage = ANEL_TRY(plan_salvage(folders_, damage, options_.progress));
        report_ = RepairReport{salvage.report};
        report_.adopted = true;
        const auto format = salvage.format ? salvage.format : options_.format;
        salvage.journal.identity.format = format.value_or(default_format);
        report_.is_format_unknown = !format;
        const auto output = ANEL_TRY(OutputReader::open_as(salvage.manifest, folders_));
        return plan_missing_files(plan_.cure.emplace<Salvage>(std::move(salvage)).report, output);
    }

    Result<void> plan_missing_files(const VerifyReport& findings, const OutputReader& output) {
        if (options_.accept_loss && findings.needs_operator())
            prepares(Preparation::create_missing_files, !ANEL_TRY(missing_files(output)).empty());
        return {};
    }

    /// The folder has no ledger, or one of formats 1 to 7.
    Result<void> choose_rebuild() {
        if (options_.is_own_copy) return ledger_damaged(".anel/ledger is missing");
        if (!adopts_alone_) return ledger_is_missing(folders_);
        auto rebuild = ANEL_TRY(plan_rebuild(folders_, options_));
        report_ = RepairReport{rebuild.found};
        report_.adopted = !rebuild.rebuilt.needs_consent || options_.accept_loss;
        report_.first_ledger = rebuild.format.value_or(default_format);
        report_.is_format_unknown = !rebuild.format;
        report_.rebuilt = rebuild.rebuilt;
        report_.was_replica = folders_.is_replicated();
        plan_.cure = std::move(rebuild);
        return {};
    }

    const RepairOptions& options_;
    const std::set<Preparation>& done_;
    RepairPlan& plan_;
    DataFolder& folders_ = plan_.folders;
    RepairReport& report_ = plan_.report;
    bool adopts_ = options_.mode == RepairMode::adopt;
    bool adopts_alone_ = adopts_ && !options_.keep_id;  ///< only a ring of its own can come from an earlier version
};

}  // namespace

Result<std::vector<std::uint64_t>> missing_files(const OutputReader& output) {
    std::vector<std::uint64_t> missing;
    for (auto number = ANEL_TRY(output.oldest()).number; number < output.newest().number; ++number) {
        if (ANEL_TRY(output.is_removed(output.manifest().file(number)))) missing.push_back(number);
    }
    return missing;
}

Result<RepairPlan> plan_repair(const RepairOptions& options, const std::set<Preparation>& done) {
    RepairPlan plan{.folders = ANEL_TRY(DataFolder::open(options.folder, options.intent(), Run::dry))};
    plan.boot = options.boot ? *options.boot : ANEL_TRY(this_boot());
    if (auto planned = Planner{options, done, plan}.run(); !planned)
        return std::unexpected{with_repair_hint(plan.folders, std::move(planned.error()))};
    plan.report.preparation = plan.preparation;
    return plan;
}

}  // namespace anel
