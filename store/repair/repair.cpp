#include "store/repair/repair.hpp"

#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/reading/source.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/last_block.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/repair/earlier/format_8.hpp"
#include "store/repair/plan.hpp"
#include "store/repair/repairer.hpp"
#include "store/verify/verify_output.hpp"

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
    switch (*plan.preparation) {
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
    const auto adopt = [&](const LedgerView& view, const VerifyReport& found, const Salvage* salvage) {
        return open_output(plan).and_then(
            [&](OutputWriter output) { return adopt_output(view, output, found, salvage, options, report); });
    };
    const Overloaded cures{
        [](RepairPlan::Nothing) { return Result<void>{}; },
        [&](RepairPlan::Rewrite) {
            return open_output(plan).and_then([&](OutputWriter output) {
                return rewrite_output(view_of(plan), output, *plan.diagnosis.findings, report);
            });
        },
        [&](RepairPlan::Adopt) { return adopt(view_of(plan), *plan.diagnosis.findings, nullptr); },
        [&](const Salvage& salvage) {
            const auto file = LedgerFile::in_memory(salvage.journal.identity);
            return adopt({plan.folders, file, plan.boot}, salvage.report, &salvage);
        },
        [&](const RebuildPlan& rebuilding) { return rebuild(plan.folders, rebuilding, options, plan.boot, report); }};
    return std::visit(cures, plan.cure);
}

enum class Extent { preparations, all };

Result<RepairReport> plan_and_apply(const RepairOptions& options, Extent extent) {
    const auto locked = ANEL_TRY(DataFolder::open(options.folder, options.intent()));
    std::set<Preparation> done;
    RepairReport earlier{VerifyReport{}};
    while (true) {
        auto plan = ANEL_TRY(plan_repair(options, done));
        auto& report = plan.report;
        if (const auto& file = plan.diagnosis.file) ANEL_TRY(take_exclusive_folder_lock(file->handle(), locked));
        // Once an interrupted backup is adopted, no later backup may clear it.
        if (options.intent() == Intent::adopt) ANEL_TRY(locked.finish_filling());
        report.is_migrated = report.is_migrated || earlier.is_migrated;
        report.was_replica = report.was_replica || earlier.was_replica;
        if (report.repaired_records.empty()) report.repaired_records = earlier.repaired_records;
        if (!plan.preparation && extent == Extent::preparations) return std::move(report);

        auto applied = plan.preparation ? prepare(plan) : cure(plan, options);
        if (!applied) return std::unexpected{with_repair_hint(plan.folders, std::move(applied.error()))};
        report.is_applied = true;
        if (!plan.preparation) return std::move(report);
        done.insert(*plan.preparation);
        earlier = std::move(report);
    }
}

}  // namespace

Result<RepairReport> preview_repair(const RepairOptions& options) { return ANEL_TRY(plan_repair(options)).report; }

Result<RepairReport> repair(const RepairOptions& options) { return plan_and_apply(options, Extent::all); }

Result<RepairReport> prepare_repair(const RepairOptions& options) {
    return plan_and_apply(options, Extent::preparations);
}

namespace {

/// Describes a finding and how the repair handles it.
std::string line_of(const VerifyFinding& finding, const RepairReport& report, const RepairOptions& options) {
    const bool adopts = options.mode == RepairMode::adopt;
    const bool wrote = report.is_applied && (adopts || report.may_rewrite());
    const auto* from_journal = wrote ? "rewritten from the journal" : "recoverable from the journal";
    const auto of_bytes = [&](std::string_view what) {
        const auto [begin, end] = finding.bytes;
        return std::format("{}: the output from byte {} to {} ({}{})", what, begin, end, plural(end - begin, "byte"),
                           finding.first.value == 0 ? "" : ", " + sequences_text(finding.first, finding.last));
    };
    switch (finding.kind) {
        using enum FindingKind;
        case ledger_copied: return "restored: .anel is a copy, not the original";
        case output_replaced: return "restored: output.txt is not the ledger's own file";
        case output_missing: return "missing: output.txt";
        case differs: return of_bytes(from_journal);
        case changed:
            return of_bytes(adopts ? "changed, accepted as it is" : "changed, and too old to repair from the journal");
        case unchecked:
            if (report.rebuilt) return of_bytes(finding.text + "; kept, but not served to readers");
            return of_bytes(adopts ? "accepted without a check; kept, but not served to readers"
                                   : "can no longer be checked");
        case lost:
            if (!adopts) return of_bytes("lost, and too old to repair from the journal");
            return of_bytes(report.is_applied ? "lost, replaced with blanks" : "lost, would be replaced with blanks");
        case appended:
            if (adopts || !report.has_all_text()) return of_bytes("after the last round, kept");
            return of_bytes(wrote ? "after the last round, removed" : "after the last round, can be saved and removed");
        case trailing:
            return of_bytes(report.is_restored()
                                ? "kept, although it follows the last round, so clients may resend some of it"
                                : "after the last round, will be saved and replaced with blanks");
        case index_differs: return std::format("{}: {}", from_journal, finding.text);
        case word_index: return (wrote ? "deleted, and a node will rebuild it: " : "can be deleted: ") + finding.text;
        case index_lost:
            return (adopts ? "accepted, so readers cannot get these rounds: "
                           : "too old to repair from the journal: ") +
                   finding.text;
        case file_extra: return wrote ? finding.text : finding.line();
        case unerased:
        case unreadable: return finding.text;
        case accepted_loss:
        case discarded:
        case file_missing:
        case file_expired:
        case sessions:
        case incomplete:
        case damaged: break;
    }
    return finding.line();
}

/// Returns null if the report says enough about the step.
const char* planned_step(Preparation preparation) {
    switch (preparation) {
        case Preparation::migrate: return "would be migrated from format 8, in place";
        case Preparation::settle_backup:
            return "an interrupted update or copy of this backup would be completed or undone";
        case Preparation::finish_replacement: return "an interrupted adoption would be completed";
        case Preparation::finish_rotation: return "an interrupted rotation would be completed";
        case Preparation::restore_last_block:
            return "a block of the output that a failed write destroyed would be restored";
        case Preparation::repair_records: return "the journal would be repaired";
        case Preparation::create_missing_files: break;
    }
    return nullptr;
}

std::string outcome_line(const RepairReport& report, const RepairOptions& options) {
    if (const auto* step = report.preparation ? planned_step(*report.preparation) : nullptr)
        return std::format("{}, and then {}checked", step, report.is_migrated ? "" : "the folder would be ");
    if (!report.adopted && !report.rebuilt && (report.needs_adoption() || report.needs_operator())) {
        const auto heal = !options.source.empty() ? "" : std::format("run {}, or ", heal_command(options.folder));
        if (report.folder_kind == FolderKind::replica) {
            return std::format(
                "CANNOT be repaired in place, because the folder belongs to a ring on several machines: {}if its node "
                "refuses to start on it, {}",
                heal, hints::start_on_backup);
        }
        const bool needs_consent = report.has(FindingKind::file_missing, FindingKind::unreadable);
        const auto accept =
            std::format("anel repair --adopt {}{}", needs_consent ? "--accept-loss " : "", options.folder.string());
        using enum FindingKind;
        if (!needs_consent && !report.has(lost, changed, unchecked, index_lost, incomplete, damaged, sessions)) {
            return std::format("no messages are lost, but {}. To use it: {}",
                               report.has(output_missing) ? "output.txt must be rebuilt" : "these files are copies",
                               accept);
        }
        return std::format(
            "CANNOT be restored from the journal, which begins at byte {}: {}accept the file as it is: {}",
            report.exact_from, heal, accept);
    }
    if (report.rebuilt && report.rebuilt->first.value != 0) {
        return std::format("{}rebuilt{}: a new ledger with output format {} has {}, in {}",
                           report.is_applied ? "" : "would be ", report.adopted ? "" : " with --accept-loss",
                           name_of(*report.first_ledger), plural(report.messages, "message"),
                           sequences_text(report.rebuilt->first, report.last_sequence));
    }
    if (report.first_ledger) {
        return std::format("{}adopted: a new ledger with output format {} begins after that text",
                           report.is_applied ? "" : "would be ", name_of(*report.first_ledger));
    }
    if (report.adopted) {
        const std::string after =
            std::format("after round {}, sequence {}", report.last_round.value, report.last_sequence.value);
        if (!report.is_applied) return std::format("would be adopted: a new ledger would continue {}", after);
        if (!report.old_ledger) return std::format("adopted: a new ledger continues {}", after);
        return std::format("adopted: a new ledger continues {}; the old one is in {}, which you can delete", after,
                           (options.folder / *report.old_ledger).string());
    }

    if (report.is_migrated) return std::format("the ledger continues after sequence {}", report.last_sequence.value);
    if (!report.needs_rewrite() && report.repaired_records.empty()) return "nothing to do";
    return report.is_applied ? "repaired" : "can be repaired";
}

/// Says what a rebuild cannot bring back.
void describe_rebuild(const RepairReport& report, const RepairOptions& options, std::vector<std::string>& lines) {
    const auto& rebuilt = *report.rebuilt;
    if (rebuilt.first.value != 0) {
        lines.emplace_back("the text has no checksums, so only signed heads can show that it was not edited");
        if (report.first_ledger == OutputFormat::classic)
            lines.emplace_back(
                "the classic format has no sequences, times or senders: messages are counted, and get their file's "
                "time");
        lines.emplace_back(
            "sessions, idempotency keys and readers' own cursors are lost, and backups and signing must start anew");
    }
    if (rebuilt.had_ledger) lines.emplace_back("messages that are only in the old ledger's journal do not return");
    if (report.old_ledger)
        lines.push_back("the old ledger is kept in " + (options.folder / *report.old_ledger).string());
    if (!rebuilt.has_settings)
        lines.emplace_back("no settings were found: check retention and compression with anel settings");
    if (!rebuilt.has_keys)
        lines.emplace_back(
            "the ring has NO KEYS, so it serves every user of this machine who may read its output: create keys with "
            "anel key new");
}

}  // namespace

std::string_view name_of(Preparation preparation) {
    constexpr std::array names{
        "migrate",        "settle_backup",       "finish_replacement", "finish_rotation", "restore_last_block",
        "repair_records", "create_missing_files"};
    static_assert(names.size() == static_cast<std::size_t>(Preparation::create_missing_files) + 1);
    return names[static_cast<std::size_t>(preparation)];
}

std::vector<std::string> describe(const RepairReport& report, const RepairOptions& options) {
    std::vector<std::string> lines;
    if (report.is_migrated && report.is_applied)
        lines.emplace_back("migrated from format 8; start a new backup, and keep the old one");
    for (const auto round : report.repaired_records)
        lines.push_back(std::format("the damaged journal record of round {} {} rebuilt from the output", round.value,
                                    report.is_applied ? "was" : "would be"));
    for (const auto& finding : report.findings) lines.push_back(line_of(finding, report, options));
    if (report.adopted && report.is_applied && !report.first_ledger) {
        if (report.is_loss_healed) {
            lines.emplace_back("the backup has since healed the lost text, so every message can be read");
        } else if (report.gives_up_text()) {
            lines.push_back("if another copy has the lost messages, you can bring them back at any time with " +
                            heal_command(options.folder));
        }
    }
    for (const auto& name : report.archives_put_aside) {
        lines.push_back(std::format("rewrote a damaged file; the original is kept as {}", name));
    }
    for (const auto& copy : report.saved_text) lines.push_back("the text that was replaced is saved in " + copy);
    if (report.rebuilt) describe_rebuild(report, options, lines);
    if (report.was_replica) {
        lines.emplace_back(
            "this replica becomes a standalone ring, and other replicas may have more messages; to return to NATS, run "
            "anel migrate on the one with the highest sequence");
    }
    if (report.is_format_unknown) {
        lines.push_back(
            std::format("cannot tell the output format from the text, so the new ledger {} the default, {}{}",
                        report.is_applied ? "uses" : "would use", name_of(default_format),
                        report.is_applied ? "" : "; set ANEL_FORMAT to choose"));
    }
    lines.push_back(outcome_line(report, options));
    return lines;
}

}  // namespace anel
