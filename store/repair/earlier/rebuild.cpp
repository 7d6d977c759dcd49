#include "store/repair/earlier/rebuild.hpp"

#include <fcntl.h>

#include <algorithm>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/file_header.hpp"
#include "common/files/data_folder/folder_lock.hpp"
#include "common/files/data_folder/folder_version.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/durable_file.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/markers.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/reader_names.hpp"
#include "store/repair/new_ledger.hpp"
#include "store/repair/salvage.hpp"

namespace anel {
namespace {

constexpr const char* settings_file = "settings";

/// Formats 4 to 7 list their output files in `series` or `manifest.N`, from the first rotation on.
Result<bool> has_rotated(const Folders& folders) {
    if (!folders.anel.valid()) return false;
    return std::ranges::any_of(ANEL_TRY(folders.anel.names()), [](const std::string& name) {
        return name == "series" || name.starts_with("manifest");
    });
}

/// The deleted files need entries too. Their sizes are unknown, so the offsets start at the oldest file.
Manifest manifest_of(const std::vector<OutputFile>& files) {
    std::vector<OutputFile> entries;
    for (auto number = first_manifest_entry(files.front().number); number < files.front().number; ++number)
        entries.push_back({.number = number, .segment = 1});
    for (const auto& file : files) {
        if (file.number > 1) entries.push_back(file);
    }
    return Manifest{entries};
}

/// Reads the text a second time, so that the index never has to fit in memory.
Result<void> write_index(const Folders& folders, const RebuildPlan& plan, const Folders& fresh) {
    constexpr std::uint64_t entries_per_write = 1U << 16U;
    IndexWriter index;
    auto scan = plan.scan;
    scan.is_checked = plan.text.report.findings.empty();
    scan.progress = [&](std::string_view, auto done, auto total) { plan.scan.progress("indexing", done, total); };
    scan.on_round = [&](const OutputFile& file, const IndexEntry& entry) {
        index.add(file, entry);
        return entry.round.value % entries_per_write == 0 ? std::exchange(index, {}).write(fresh) : Result<void>{};
    };
    const auto again = ANEL_TRY(scan_text(folders, scan));
    if (again.last.hash != plan.text.last.hash || again.last.output_offset != plan.text.last.output_offset)
        return modified_externally("the output was changed during the repair", "run this command again");
    return index.write(fresh);
}

/// The settings of format 7 have today's layout under another version.
Result<void> write_settings(const Folders& fresh, const OutputSettings& initial) {
    const auto copied = ANEL_TRY(fresh.anel.open_file(settings_file, O_RDWR));
    if (!copied.valid()) return seed_settings(fresh, initial);
    return copied.write_durably(bytes_of(settings_and_checkpoint_version), sizeof ledger_magic, "settings.version");
}

LedgerEnd end_of(const RebuildPlan& plan) {
    LedgerEnd end;
    end.segment = {1};
    end.entry = plan.text.last;
    end.at = {.round = plan.report.last_round,
              .sequence = plan.report.last_sequence,
              .wall_us = end.entry.wall_us,
              .hash = end.entry.hash};
    end.sessions = {end.at.round, end.at.sequence, end.at.wall_us, {}};
    end.unnumbered_bytes = plan.text.unnumbered_bytes;
    return end;
}

Result<void> replace_with_rebuilt(Folders& folders, const RebuildPlan& plan, const RepairOptions& options,
                                  const BootId& boot, RepairReport& report) {
    const bool has_inner = folders.anel.valid();
    ANEL_TRY(make_inner_folders(folders));
    ANEL_TRY(try_file_system(folders));
    auto output = ANEL_TRY(OutputWriter::open_as(manifest_of(plan.text.files), folders));
    const auto size = ANEL_TRY(output.size());
    if (size != report.output_bytes)
        return modified_externally("output.txt was changed during the repair", "run this command again");
    auto end = end_of(plan);
    end.rebuild = [&](const Folders& fresh) -> Result<void> {
        ANEL_TRY(write_settings(fresh, options.settings));
        ANEL_TRY(write_erasure(fresh, erased_list_name, {plan.text.erased}));
        return write_index(folders, plan, fresh);
    };
    // A line feed would make a torn line look whole, so a space precedes it.
    if (!ANEL_TRY(output.ends_with_line_feed())) ANEL_TRY(output.write_filler(size, size + 2));
    const auto none = LedgerFile::in_memory({.id = {}, .format = *report.first_ledger, .output = {}, .file = {}});
    auto aside = ANEL_TRY(replace_ledger({folders, none, boot}, output, end, {env().random()}, nullptr));
    if (!has_inner) return remove_tree(folders.data, aside);
    report.old_ledger = std::move(aside);
    return {};
}

}  // namespace

Result<RebuildPlan> plan_rebuild(const Folders& folders, const RepairOptions& options) {
    const auto old = old_format_of(folders);
    const bool has_inner = folders.anel.valid();
    const TextScanOptions scan{.first_sequence = options.first_sequence,
                               .was_rotated = ANEL_TRY(has_rotated(folders)),
                               .progress = options.progress};
    auto text = ANEL_TRY(scan_text(folders, scan));
    RepairReport report{text.report};
    if (report.output_bytes == 0 && !old)
        return unusable(std::format("there is no ledger in {}: nothing to repair", folders.path.string()));
    if (!text.format) ANEL_TRY(check_no_rotated_files(folders));
    // Damaged messages at the end may have been acked, so their sequences are not used again.
    const auto reserved = text.format ? text.damaged_messages : 0;
    report.last_round = reserved > 0 ? text.last.round.next() : text.last.round;
    report.last_sequence = {text.last.last().value + reserved};
    const auto readers = has_inner ? ANEL_TRY(list_readers(folders)) : std::vector<ReaderName>{};
    for (const auto& reader : readers) {
        if (reader.committed_to <= report.last_sequence) continue;
        report.add({.kind = FindingKind::damaged,
                    .text = std::format("the reader {} is at sequence {}, after the end of the text", reader.name,
                                        reader.committed_to.value)});
    }
    auto format = text.format ? text.format : options.format;
    if (!format && old) format = old->output;
    if (const auto output = format ? std::nullopt : ANEL_TRY(OutputReader::open(folders)))
        format = ANEL_TRY(detect_format(*output, {0, report.output_bytes}));
    report.adopted = true;
    report.first_ledger = format.value_or(default_format);
    report.is_format_unknown = !format;
    report.exact_from = report.output_bytes;
    report.rebuilt = {.first = text.first,
                      .needs_consent = text.format ? !report.findings.empty() : report.has(FindingKind::damaged),
                      .had_ledger = old.has_value(),
                      .has_keys = has_inner && ANEL_TRY(keys_are_needed(folders)),
                      .has_settings = has_inner && ANEL_TRY(folders.anel.has(settings_file))};
    report.was_replica = ANEL_TRY(is_replica(folders));
    return RebuildPlan{scan, std::move(text), std::move(report)};
}

Result<void> rebuild(Folders& folders, const RebuildPlan& plan, const RepairOptions& options, const BootId& boot,
                     RepairReport& report) {
    const auto& rebuilt = *plan.report.rebuilt;
    if (rebuilt.needs_consent && !options.accept_loss) {
        return ledger_damaged(plan.report.findings.front().text,
                              std::format("list all problems with --dry-run. To keep the rest, run anel repair --adopt "
                                          "--accept-loss {}",
                                          folders.path.string()));
    }
    // The nodes of the earliest versions lock only this file.
    const auto old = rebuilt.had_ledger ? ANEL_TRY(folders.anel.open_file("ledger")) : File{};
    if (old.valid()) ANEL_TRY(take_exclusive_folder_lock(old, folders));
    if (plan.text.format || rebuilt.had_ledger) return replace_with_rebuilt(folders, plan, options, boot, report);
    LedgerOptions first;
    first.format = *plan.report.first_ledger;
    first.settings = options.settings;
    first.adopt = true;
    return FileLedger::make(folders, first);
}

}  // namespace anel
