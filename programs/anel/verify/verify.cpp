#include <algorithm>
#include <format>
#include <memory>
#include <print>

#include "common/base/try.hpp"
#include "common/files/io/bad_blocks.hpp"
#include "common/files/users/privilege.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/report_json.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/anel/verify/verify.hpp"
#include "programs/shared/cli/console.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/erased_text.hpp"

namespace anel::command {
namespace {

/// Removes the repair hints. They assume accidental damage, and following them could destroy evidence of tampering.
void drop_hints(VerifyReport& report) {
    for (auto& finding : report.findings) finding.hint.clear();
    const auto fault = std::ranges::find_if(report.findings, &VerifyFinding::is_fault);
    if (fault != report.findings.end()) report.difference = fault->line();
}

/// Replaces the hints for a data folder, after which the folder would no longer be a backup.
void advise_on_backup(VerifyReport& report, const std::string& folder) {
    drop_hints(report);
    // An update needs a ledger that it can read.
    const auto renew = report.failure ? "DATA_FOLDER NEW_BACKUP" : "--update --verify DATA_FOLDER " + folder;
    *report.difference +=
        std::format(": run anel backup {}; if the data folder is lost, run anel restore --accept-loss {} DATA_FOLDER",
                    renew, folder);
}

/// A routine update copies the list of erased messages, but leaves the text that a backup has, so that is no fault there.
void check_erasures(const Folders& folders, VerifyReport& report) {
    const auto find_left = [&]() -> ReadResult<SequenceSet> {
        auto left = ANEL_TRY(read_erasure(folders, erasing_name)).sequences;
        const auto listed = ANEL_TRY(read_erased(folders));
        FolderReader reader{folders.path};
        if (!listed.empty() && reader.refresh()) left.add(ANEL_TRY(find_unerased(reader, listed)));
        return left;
    };
    const auto left = find_left();
    if (left && left->empty()) return;
    report.add({.kind = FindingKind::unerased,
                .is_fault = !left || !report.is_backup,
                .text = left ? std::format("the erasure of {} is not finished here", left->text()) : left.error().text,
                .hint = !left              ? ""
                        : report.is_backup ? "run anel erase for the data folder again, with --also"
                                           : "run the anel erase command again"});
    if (report.findings.back().is_fault) report.difference = report.findings.back().line();
}

}  // namespace

int verify_checksums(const VerifyFlags& flags, const std::string& why_not_audited) {
    const auto target = open_verify_target(flags);
    if (!target) return fail("verify", target.error());
    if (target->excerpt) {
        return fail("verify",
                    std::format("there is no ledger in {}, only exported files, so only an audit can check them: {}",
                                flags.folder, why_not_audited),
                    exit_usage);
    }
    auto report = verify_with_settings(target->folder, flags.journal ? VerifyScope::journal : VerifyScope::checksums);
    if (!report) return fail("verify", report.error().message(), exit_usage);
    return print_verdict(flags, target->folder, std::move(*report), std::nullopt, why_not_audited);
}

Result<VerifyTarget> open_verify_target(const VerifyFlags& flags) {
    const auto folder = flags.folder.empty() ? default_data_folder() : flags.folder;
    ANEL_TRY(enter_data_folder(folder));
    // The default folder is a ring's own, so the loss of its ledger must not turn it into an excerpt.
    if (flags.folder.empty()) return VerifyTarget{folder, std::nullopt};
    auto excerpt = ANEL_TRY(open_excerpt(folder));
    return VerifyTarget{folder, std::move(excerpt)};
}

Result<VerifyReport> verify_with_settings(const std::string& folder, VerifyScope scope) {
    BadBlocks bad_blocks;
    auto report = ANEL_TRY(verify_ledger(folder, scope, ProgressLine{"verify"}.callback()));
    auto folders = ANEL_TRY(DataFolder::open(folder, Intent::enter));  // the ledger may be too damaged to open
    report.folder_kind = folders.kind();
    report.is_backup = folders.has_backup_files();
    if (report.difference) return report;
    ANEL_TRY(folders.reload());
    if (const auto settings = read_settings(folders); !settings && settings.error().code == ErrorCode::ledger_damaged) {
        report.add({.text = settings.error().cause, .hint = settings.error().hint.text});
        report.difference = report.findings.back().line();
    }
    if (!report.difference) check_erasures(folders, report);
    return report;
}

nlohmann::json report_as_json(const VerifyReport& report) {
    return {{"clean", !report.difference},
            {"difference", json_of(report.difference)},
            {"findings", json_of(report.findings)},
            {"last_round", report.last_round.value},
            {"last_sequence", report.last_sequence.value},
            {"output_bytes", report.output_bytes},
            {"files", report.files},
            {"archives", report.archives},
            {"archives_without_seek_table", report.slow_archives},
            {"removed_files", report.removed_files},
            {"removed_bytes", report.removed_bytes},
            {"exact_from", report.exact_from},
            {"checked_from", report.checked_from},
            {"adopted_bytes", report.adopted_bytes},
            {"segments", report.segments},
            {"rounds", report.rounds},
            {"messages", report.messages},
            {"first_round", report.first_round.value},
            {"checkpoint", json_of(report.checkpoint)},
            {"filler_lines", report.filler_lines},
            {"filler_bytes", report.filler_bytes},
            {"backup", report.is_backup},
            {"last_round_pending", report.last_round_pending}};
}

bool is_report(const std::filesystem::path& folder) {
    const auto opened = Folder::open_as_caller(folder);
    if (folder.empty() || !opened || (!opened->find(report_rows_name) && !opened->find(report_proofs_name)))
        return false;
    return std::ranges::none_of(opened->names().value_or(std::vector<std::string>{}), [](const std::string& name) {
        return name == ledger_folder || name.starts_with("output.");
    });
}

int print_verdict(const VerifyFlags& flags, const std::string& folder, VerifyReport report,
                  const std::optional<AuditOutcome>& audit, const std::string& why_not_audited) {
    const bool differs_from_heads = audit && audit->difference;
    const bool is_evidence = audit && (report.difference || (differs_from_heads && !audit->is_restore_pending));
    report.add_accepted_loss(report.is_backup ? "DATA_FOLDER" : folder);
    if (is_evidence) drop_hints(report);
    else if (report.folder_kind == FolderKind::backup && report.difference) advise_on_backup(report, folder);
    if (differs_from_heads) report.difference = audit->difference;
    if (flags.json) {
        auto json = report_as_json(report);
        if (audit) json["heads"] = audit->heads;
        else json["not_audited"] = why_not_audited;
        print_json(json);
    } else if (!flags.quiet) {
        auto lines = describe(report);
        if (audit && !audit->verdict_label.empty())
            lines.back() = std::format("{}: {}", audit->verdict_label, *report.difference);
        auto more = audit ? audit->lines : std::vector{"not audited: " + printable(why_not_audited)};
        const std::string keep = "keep this folder unchanged as evidence; work on a copy";
        if (is_evidence) more.push_back(keep);
        else if (report.is_backup && report.difference) more.push_back("if you suspect tampering, " + keep);
        lines.insert(lines.end() - 1, more.begin(), more.end());  // the verdict stays the last line
        for (const auto& line : lines) std::print("{}\n", line);
    }
    print_notice("verify", folder);
    return report.difference ? fail("verify", *report.difference, exit_differs) : exit_success;
}

Command verify_command() {
    auto flags = std::make_shared<VerifyFlags>();
    Command command{"verify", "Check the output against the ledger and the signed heads", [flags] {
                        return flags->journal ? verify_checksums(*flags, "--journal checks no signatures")
                                              : verify_signed(*flags);
                    }};
    add_folder_argument(command, flags->folder);
    command.add("--journal", &flags->journal, "Check only the output that the journal still covers");
    command.add("--quiet", &flags->quiet, "Print only differences");
    command.add("--json", &flags->json, "Print the report as JSON").excludes = {"--quiet"};
    const std::function<void(const std::string&)> take_key = [flags](const std::string& key) {
        flags->public_key = key;
    };
    command
        .add("--public-key", take_key,
             "The signer's public key, or a file that contains it (default: that of this machine's signer)", "KEY|FILE")
        .excludes = {"--journal"};
    command.add("--heads", &flags->heads, std::format("The signed heads ({})", default_heads_help), "DIR").excludes = {
        "--journal"};
    command
        .add("--allow-erased", &flags->allows_erased,
             "Accept erased messages without a signed record, as in an excerpt that ends before it")
        .excludes = {"--journal", "--proof"};
    auto& proof =
        command.add("--proof", &flags->proof, "Check only this proof from anel prove, and print its message", "FILE");
    proof.excludes = {"folder", "--journal", "--heads"};
    command.add("--from", &flags->from, "The older head, for a proof from anel prove --from", "HEAD").needs = "--proof";
    command.footer =
        "Read-only, so it is safe while the ring runs. Checksums detect corruption; only signed heads detect "
        "tampering.\n"
        "If it finds no heads or no public key, it says \"not audited\". It never takes the key from FOLDER.\n"
        "FOLDER can also be an excerpt or a report from anel export --signed.\n"
        "Exit codes: 0 everything matches, 1 differences found or the check is incomplete, 2 nothing to verify.\n\n"
        "Examples:\n"
        "  anel verify shared_data\n"
        "  anel verify shared_data --heads heads --public-key signing.key.pub\n"
        "  anel verify report --public-key signing.key.pub\n"
        "  anel verify --proof 42.tlog-proof --public-key signing.key.pub\n"
        "  anel verify --proof since-held.proof --from held.head --public-key signing.key.pub";
    return command;
}

}  // namespace anel::command
