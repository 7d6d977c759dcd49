#include "store/repair/diagnosis.hpp"

#include "ring/ledger/check_start.hpp"
#include "ring/ledger/last_block.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/repair/damage.hpp"

namespace anel {
namespace {

/// Each step fails with the damage that it meets.
class Examiner {
public:
    Examiner(Folders& folders, const BootId& boot, const RepairOptions& options, const std::set<Preparation>& done,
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

    Folders& folders_;
    const BootId& boot_;
    const RepairOptions& options_;
    const std::set<Preparation>& done_;
    Diagnosis& found_;
};

}  // namespace

Result<Diagnosis> diagnose(Folders& folders, const BootId& boot, const RepairOptions& options,
                           const std::set<Preparation>& done) {
    Diagnosis found;
    const auto examined = Examiner{folders, boot, options, done, found}.run();
    // `.anel/ledger` has the version of the whole folder. If that is ours, another file's version must be damaged.
    if (!examined && examined.error().code == ErrorCode::unsupported && found.file) found.damage = examined.error();
    else found.damage = ANEL_TRY(damage_in(examined));
    return found;
}

}  // namespace anel
