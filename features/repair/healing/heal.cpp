#include "features/repair/healing/heal.hpp"

#include <fmt/format.h>

#include "common/files/folder_lock.hpp"
#include "common/files/privilege.hpp"
#include "common/reading/cursor.hpp"
#include "features/repair/healing/heal_steps.hpp"
#include "features/repair/surviving_manifest.hpp"
#include "features/repair/verify/verify_output.hpp"
#include "features/search/word_index.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {
namespace {

Result<void> heal_text(const Healing& healing, const OutputFile& file) {
    const auto& output = healing.output;
    if (file != output.newest() && healing.mark.segment.value >= output.manifest().after(file.number).segment)
        return heal_rotated(healing, file);
    if (ANEL_TRY(output.is_removed(file)) || output.archive_of(file)) return {};
    if (healing.is_new_ledger) return heal_in_place(healing, file);
    // Verification fails if this is the wrong file, or if its text has shifted. It must not be overwritten then.
    if (const auto report = ANEL_TRY(verify_ledger(healing.view.folders.path, VerifyScope::journal)); report.failure)
        return tl::unexpected{*report.failure};
    return heal_in_place(healing, file);
}

Result<void> delete_wrong_word_indexes(const Healing& healing) {
    VerifyReport found;
    verify_word_indexes(healing.view, VerifyScope::checksums, healing.options.progress, found);
    for (const auto& finding : found.findings) {
        if (!healing.options.dry_run) ANEL_TRY(remove_word_index(healing.view.folders, finding.file));
        healing.report.deleted.push_back(word_index_name(finding.file));
    }
    return {};
}

Result<void> heal_files(const Healing& healing) {
    IndexHealer indexes{healing};
    for (const auto& file : healing.output.manifest()) {
        if (file.base_round > healing.mark.round.value) break;
        // Check this for each file, because retention may be running.
        if (ANEL_TRY(healing.output.is_removed(file)) && ANEL_TRY(healing.output.first_kept()).number > file.number)
            continue;
        // The index comes first, because it has the checksums of the text. One failure must not keep other files damaged.
        const auto healed = indexes.heal(file).and_then([&] { return heal_text(healing, file); });
        if (!healed)
            healing.report.left.push_back(
                fmt::format("{}: {}", healing.output.name_of(file), healed.error().message()));
        if (!healed && healed.error().code == ErrorCode::disk_full) healing.report.lacks_space = true;
        healing.output.forget_rotated();
    }
    return healing.is_new_ledger ? Result<void>{} : delete_wrong_word_indexes(healing);
}

Result<HealSource> open_heal_source(const HealOptions& options) {
    ANEL_TRY(add_target_folder(options.source));
    return HealSource::open(options.source).map_error([](Error error) {
        error.cause = "--from: " + error.cause;
        if (error.code != ErrorCode::folder_unusable && error.code != ErrorCode::unsupported)
            error.hint = "use another backup or replica";
        return error;
    });
}

Result<void> check_same_ring(LedgerId id, const HealSource& source, const HealOptions& options) {
    if (are_related(id, source.id())) return {};
    return unusable(fmt::format("--from: {} belongs to another ring", options.source.string()),
                    fmt::format("specify a backup or another replica of {}", options.folder.string()));
}

}  // namespace

Result<HealReport> heal(const HealOptions& options) {
    auto folders = ANEL_TRY(options.dry_run ? open_folder_to_read(options.folder)
                                            : open_data_folder(options.folder, std::nullopt));
    // Lock the folder like a node, so that no adoption changes the checksums meanwhile.
    ANEL_TRY(share_folder_lock(folders.data.get(), folders));
    auto source = ANEL_TRY(open_heal_source(options));
    const bool has_inner = ANEL_TRY(open_inner_folders(folders));
    const auto file = has_inner ? ANEL_TRY(LedgerFile::open(folders, false)) : std::nullopt;
    if (file) ANEL_TRY(check_same_ring(file->identity().id, source, options));
    if (file && options.creates_output && !options.dry_run) ANEL_TRY(OutputWriter::create(folders));
    auto ledger = ANEL_TRY(open_to_read(options.folder));
    ANEL_TRY(check_manifest_is_whole(ledger.view(), ledger.output));
    HealReport report;
    if (ledger.mark) ANEL_TRY(heal_files({ledger.view(), ledger.output, *ledger.mark, source, options, report}));
    return report;
}

Result<std::vector<StoredKey>> heal_new_ledger(const LedgerView& view, const CheckpointMark& mark,
                                               const HealOptions& options, HealReport& report) {
    auto source = ANEL_TRY(open_heal_source(options));
    ANEL_TRY(check_same_ring(view.id(), source, options));
    const auto manifest = ANEL_TRY(read_manifest(view.folders.anel.get()));
    auto output = ANEL_TRY(OutputReader::open_as(manifest, view.folders));
    ANEL_TRY(heal_files({view, output, mark, source, options, report, false, {}, true}));
    if (report.lacks_space) return too_full_to_heal();
    return source.keys();
}

}  // namespace anel
