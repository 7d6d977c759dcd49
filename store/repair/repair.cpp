#include "store/repair/repair.hpp"

#include "common/files/data_folder/folder_lock.hpp"
#include "common/files/io/durable_file.hpp"
#include "ring/ledger/last_block.hpp"
#include "ring/ledger/markers.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/repair/earlier/format_8.hpp"
#include "store/repair/plan.hpp"
#include "store/repair/repairer.hpp"

namespace anel {
namespace {

LedgerView view_of(const RepairPlan& plan) { return {plan.folders, *plan.diagnosis.file, plan.boot}; }

/// Creates output.txt if it is missing.
Result<OutputWriter> open_output(const RepairPlan& plan) {
    if (const auto* salvage = std::get_if<Salvage>(&plan.cure))
        return OutputWriter::open_as(salvage->manifest, plan.folders);
    if (!plan.diagnosis.output->has_newest()) ANEL_TRY(OutputWriter::create(plan.folders));
    return OutputWriter::reopen(plan.folders);
}

Result<void> finish_rotation(const RepairPlan& plan) {
    auto output = ANEL_TRY(open_output(plan));
    const auto next = ANEL_TRY(LedgerSnapshot::take(view_of(plan), output)).manifest().back();
    return output.rename_next(next);
}

Result<void> restore_last_block(const RepairPlan& plan) {
    auto output = ANEL_TRY(open_output(plan));
    LastBlock block{plan.folders, output, ANEL_TRY(view_of(plan).newest_mark())};
    ANEL_TRY(block.restore_if_lost(plan.diagnosis.file->identity().format));
    return {};
}

Result<void> create_missing_files(const RepairPlan& plan) {
    const auto& data = plan.folders.data;
    const auto missing = ANEL_TRY(open_output(plan).and_then(missing_files));
    const auto model = ANEL_TRY(data.open_file(output_name));
    for (const auto number : missing) {
        auto empty = ANEL_TRY(NewFile::create_like(model, data, {.kind = "repair", .name = rotated_name(number)}));
        ANEL_TRY(empty.publish(rotated_name(number)));
    }
    return {};
}

Result<void> prepare(const RepairPlan& plan) {
    switch (*plan.report.preparation) {
        case Preparation::migrate: return migrate_format_8(plan.folders);
        case Preparation::settle_backup: return settle_locked_backup(plan.folders);
        case Preparation::finish_replacement: return finish_replacement(plan.folders);
        case Preparation::finish_rotation: return finish_rotation(plan);
        case Preparation::restore_last_block: return restore_last_block(plan);
        case Preparation::repair_records:
            return repair_records(plan.folders, plan.diagnosis.patches).transform([](auto&&) {});
        case Preparation::create_missing_files: break;
    }
    return create_missing_files(plan);
}

Result<void> cure(RepairPlan& plan, const RepairOptions& options) {
    auto& report = plan.report;
    const auto adopt = [&](const LedgerView& view, const Salvage* salvage) {
        return open_output(plan).and_then(
            [&](OutputWriter output) { return adopt_output(view, output, salvage, options, report); });
    };
    const Overloaded cures{
        [](RepairPlan::Nothing) { return Result<void>{}; },
        [&](RepairPlan::Rewrite) {
            return open_output(plan).and_then(
                [&](OutputWriter output) { return rewrite_output(view_of(plan), output, report); });
        },
        [&](RepairPlan::Adopt) { return adopt(view_of(plan), nullptr); },
        [&](const Salvage& salvage) {
            const auto file = LedgerFile::in_memory(salvage.journal.identity);
            return adopt({plan.folders, file, plan.boot}, &salvage);
        },
        [&](const RebuildPlan& rebuilding) { return rebuild(plan.folders, rebuilding, options, plan.boot, report); }};
    return std::visit(cures, plan.cure);
}

enum class Extent { preparations, all };

Result<RepairReport> plan_and_apply(const RepairOptions& options, Extent extent) {
    const auto old_ledger = adopts_alone(options) ? OldLedger::allow : OldLedger::refuse;
    const auto locked = ANEL_TRY(open_data_folder(options.folder, std::nullopt, old_ledger));
    ANEL_TRY(take_exclusive_folder_lock(locked.data, locked));
    std::set<Preparation> done;
    RepairReport earlier{VerifyReport{}};
    while (true) {
        auto plan = ANEL_TRY(plan_repair(options, done));
        auto& report = plan.report;
        if (const auto& file = plan.diagnosis.file) ANEL_TRY(take_exclusive_folder_lock(file->handle(), locked));
        if (plan.releases_backup) ANEL_TRY(remove_marker(plan.folders, Marker::unfinished));
        report.is_migrated = report.is_migrated || earlier.is_migrated;
        report.was_replica = report.was_replica || earlier.was_replica;
        if (report.repaired_records.empty()) report.repaired_records = earlier.repaired_records;
        if (!report.preparation && extent == Extent::preparations) return std::move(report);

        auto applied = report.preparation ? prepare(plan) : cure(plan, options);
        if (!applied) return std::unexpected{with_repair_hint(options.folder, std::move(applied.error()))};
        report.is_applied = true;
        if (!report.preparation) return std::move(report);
        done.insert(*report.preparation);
        earlier = std::move(report);
    }
}

}  // namespace

Result<RepairReport> preview_repair(const RepairOptions& options) { return ANEL_TRY(plan_repair(options)).report; }

Result<RepairReport> repair(const RepairOptions& options) { return plan_and_apply(options, Extent::all); }

Result<RepairReport> prepare_repair(const RepairOptions& options) {
    return plan_and_apply(options, Extent::preparations);
}

}  // namespace anel
