#include "store/repair/healing/heal.hpp"

#include <format>

#include "common/files/users/privilege.hpp"
#include "common/reading/cursor.hpp"
#include "common/reading/source.hpp"
#include "store/read/erased_list.hpp"
#include "store/repair/damage.hpp"
#include "store/repair/healing/heal_steps.hpp"
#include "store/repair/surviving_journal.hpp"
#include "store/search/word_index.hpp"
#include "store/verify/verify_output.hpp"

namespace anel {
namespace {

/// This is the only difference between a dry run and a real one.
template <class Step>
auto carry_out(const Healing& healing, const Step& step, decltype(step()) assumed = {}) {
    return healing.dry_run ? assumed : step();
}

std::string unhealable_text(const Healing& healing, const TextPlan& plan) {
    const auto& part = *plan.unhealable;
    const auto what =
        part.entry && part.entry->count > 0
            ? sequences_text(part.entry->first, part.entry->last())
            : std::format("bytes {} to {}", part.bytes.begin - plan.file.base, part.bytes.end - plan.file.base);
    return part.crc ? std::format("{}: {} has no intact copy of {}", plan.name, healing.source.path().string(), what)
                    : std::format("{}: the index has no checksum for {}", plan.name, what);
}

Result<void> delete_wrong_word_indexes(const Healing& healing, HealReport& report) {
    VerifyReport found;
    verify_word_indexes(healing.ledger.view(), VerifyScope::checksums, healing.progress, found);
    for (const auto& finding : found.findings) {
        ANEL_TRY(carry_out(healing, [&] { return remove_word_index(healing.ledger.folders(), finding.file); }));
        report.deleted.push_back(word_index_name(finding.file));
    }
    return {};
}

Result<void> heal_files(const Healing& healing, HealReport& report) {
    const auto& output = healing.ledger.output();
    IndexPlanner indexes{healing};
    for (const auto& file : output.manifest()) {
        if (file.base_round > healing.end.round.value) break;
        // Check this for each file, because retention may be running.
        if (ANEL_TRY(output.is_removed(file)) && ANEL_TRY(healing.is_gone(file))) continue;
        // One failure must not keep other files damaged.
        const auto healed = heal_file(healing, indexes, file, report);
        if (!healed) report.left.push_back(std::format("{}: {}", output.name_of(file), healed.error().message()));
        if (!healed && healed.error().code == ErrorCode::disk_full) report.lacks_space = true;
        healing.ledger.close_rotated_files();
    }
    return {};
}

TextEnd end_of(const CheckpointMark& mark) { return {mark.round, mark.sequence, mark.output_end}; }

Result<HealSource> open_heal_source(const HealOptions& options) {
    ANEL_TRY(add_target_folder(options.source));
    return HealSource::open(options.source).transform_error([](Error error) {
        error.cause = "--from: " + error.cause;
        if (error.code != ErrorCode::folder_unusable && error.code != ErrorCode::unsupported)
            error.hint = "use another backup or replica";
        return error;
    });
}

Result<void> check_same_ring(LedgerId id, const HealSource& source, const HealOptions& options) {
    if (are_related(id, source.id())) return {};
    return unusable(std::format("--from: {} belongs to another ring", options.source.string()),
                    std::format("specify a backup or another replica of {}", options.folder.string()));
}

Result<OpenedLedger> open_to_heal(const HealOptions& options, const DataFolder& folders, const HealSource& source) {
    const auto id = LedgerFile::id_at(folders.anel);
    if (id) ANEL_TRY(check_same_ring(*id, source, options));
    auto ledger = ANEL_TRY(open_ledger(folders, options.missing_output));
    ANEL_TRY(check_manifest_is_whole(ledger.view(), ledger.output));
    return ledger;
}

}  // namespace

Result<void> heal_file(const Healing& healing, IndexPlanner& indexes, const OutputFile& file, HealReport& report) {
    const auto write = [&](const IndexWriter& entries) {
        return carry_out(healing, [&] { return entries.write(healing.ledger.folders()); });
    };
    const auto index = ANEL_TRY(indexes.plan(file, write));
    if (index.has_entries) report.healed.push_back(index_name(file.number));
    if (index.first_missing) {
        report.left.push_back(std::format("{}: {} has no entry for round {} that matches this ledger",
                                          index_name(file.number), healing.source.path().string(),
                                          index.first_missing->value));
    }
    const auto text = ANEL_TRY(plan_text(healing, file, index));
    if (text.unhealable && !ANEL_TRY(healing.is_gone(file))) report.left.push_back(unhealable_text(healing, text));
    if (text.method == TextPlan::Method::none) return {};
    if (ANEL_TRY(carry_out(healing, [&] { return heal_text(healing, text, report); }, true)))
        report.healed.push_back(text.name);
    return {};
}

Result<HealReport> heal(const HealOptions& options) {
    const auto folders =
        ANEL_TRY(DataFolder::open(options.folder, Intent::heal, options.dry_run ? Run::dry : Run::real));
    auto source = ANEL_TRY(open_heal_source(options));
    auto ledger = open_to_heal(options, folders, source);
    HealReport report{.obstacle = ANEL_TRY(damage_in(ledger))};
    if (report.obstacle || !ledger->mark) return report;
    const auto lock = options.dry_run ? File{} : ANEL_TRY(lock_out_rewrites(ledger->folders));
    ANEL_TRY(source.keep_erasures_of(ledger->folders));
    // The journal only adds evidence. The verifier reports any damage to it.
    auto taken = LedgerSnapshot::take(ledger->view(), ledger->output);
    const auto snapshot = taken ? std::move(*taken) : LedgerSnapshot{ledger->view(), ledger->output, ledger->mark};
    const Healing healing{.ledger = snapshot,
                          .end = end_of(snapshot.mark()),
                          .source = source,
                          .progress = options.progress,
                          .dry_run = options.dry_run};
    ANEL_TRY(heal_files(healing, report));
    ANEL_TRY(delete_wrong_word_indexes(healing, report));
    return report;
}

Result<std::vector<StoredKey>> heal_new_ledger(const LedgerView& view, const CheckpointMark& mark,
                                               const HealOptions& options, HealReport& report) {
    auto source = ANEL_TRY(open_heal_source(options));
    ANEL_TRY(check_same_ring(view.id(), source, options));
    ANEL_TRY(source.keep_erasures_of(view.folders));
    const auto manifest = ANEL_TRY(read_manifest(view.folders.anel));
    auto output = ANEL_TRY(OutputReader::open_as(manifest, view.folders));
    const LedgerSnapshot snapshot{view, output, mark};
    ANEL_TRY(heal_files({.ledger = snapshot,
                         .end = end_of(mark),
                         .source = source,
                         .progress = options.progress,
                         .is_new_ledger = true},
                        report));
    if (report.lacks_space) return too_full_to_heal();
    return source.keys();
}

}  // namespace anel
