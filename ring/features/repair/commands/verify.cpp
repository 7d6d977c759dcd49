// `anel verify` checks the output against the ledger and, optionally, against signed heads. It also verifies proofs.
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>

#include "common/files/bad_blocks.hpp"
#include "common/files/privilege.hpp"
#include "ring/cli/commands.hpp"
#include "ring/cli/support/moved_folder.hpp"
#include "ring/cli/support/progress_line.hpp"
#include "ring/features/repair/commands/report_json.hpp"
#include "ring/features/repair/verify/verify.hpp"
#include "ring/features/signing/commands/verify_signed.hpp"
#include "ring/features/signing/excerpt_audit.hpp"
#include "ring/ledger/output_settings.hpp"

namespace anel::command {
namespace {

constexpr int exit_differs = 1;

struct VerifyFlags {
    std::string folder;
    /// An empty string is distinct from no value, so that `--public-key "$KEY"` with an unset variable fails instead of
    /// silently skipping the signature check.
    std::optional<std::string> public_key;
    std::string heads;
    std::string proof;
    std::optional<std::string> from;
    bool journal = false;
    bool quiet = false;
    bool json = false;
};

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

/// Removes the repair hints. They assume accidental damage, and following them could destroy evidence of tampering.
void drop_hints(VerifyReport& report) {
    for (auto& finding : report.findings) finding.hint.clear();
    const auto fault = std::ranges::find_if(report.findings, &VerifyFinding::is_fault);
    if (fault != report.findings.end()) report.difference = fault->line();
}

/// An auditor should not get the ring's secrets, so their absence is no fault in an audit. Returns a line for each.
std::vector<std::string> excuse_missing_secrets(VerifyReport& report) {
    std::vector<std::string> lines;
    for (auto& finding : report.findings) {
        if (!finding.is_missing_secret) continue;
        finding.is_fault = false;
        lines.push_back(finding.text + "; an audit does not need it, but a restore does");
    }
    const auto fault = std::ranges::find_if(report.findings, &VerifyFinding::is_fault);
    report.difference = fault != report.findings.end() ? std::optional{fault->line()} : std::nullopt;
    return lines;
}

int verify_excerpt(const VerifyFlags& flags, const Excerpt& excerpt, const std::optional<signing::PublicKey>& key) {
    if (!key) {
        return fail(
            "verify",
            fmt::format(
                "there is no ledger in {}, only exported files; to check them, specify --heads and --public-key",
                flags.folder),
            exit_usage);
    }
    const auto report = signing::audit_excerpt(excerpt, flags.heads, &*key, ProgressLine{"verify"}.callback());
    if (!report) return fail("verify", "--heads " + report.error().message(), exit_usage);
    const auto difference = report->heads.difference();
    if (flags.json) {
        VerifyReport files;
        files.difference = difference;
        files.last_sequence = report->last;
        files.files = report->files;
        files.archives = static_cast<std::uint64_t>(
            std::ranges::count_if(excerpt.names, [](const auto& name) { return name.ends_with(".zst"); }));
        auto json = report_as_json(files);
        json["excerpt"] = true;
        json["heads"] = heads_as_json(report->heads);
        print_json(json);
    } else if (!flags.quiet) {
        fmt::print("excerpt: {}\n", report->contents());
        for (const auto& line : signing::describe(report->heads)) fmt::print("{}\n", line);
        const auto* label = report->heads.is_inconclusive() ? signing::inconclusive_label : "DIFFERS";
        if (difference) fmt::print("{}: {}\n", label, *difference);
        else
            fmt::print("clean: this excerpt proves {}, with none missing\n",
                       sequences_text(report->first, report->last));
    }
    return difference ? fail("verify", *difference, exit_differs) : exit_success;
}

Result<VerifyReport> verify_with_settings(const std::string& folder, VerifyScope scope) {
    BadBlocks bad_blocks;
    auto report = ANEL_TRY(verify_ledger(folder, scope, ProgressLine{"verify"}.callback()));
    if (report.difference) return report;
    FileSystem files;
    auto folders = ANEL_TRY(open_folder_to_read(folder));
    ANEL_TRY(open_inner_folders(folders));
    if (const auto settings = read_settings(files, folders);
        !settings && settings.error().code == ErrorCode::ledger_damaged) {
        report.add({.text = settings.error().cause, .hint = settings.error().hint.text});
        report.difference = report.findings.back().line();
    }
    return report;
}

/// @param key  if unset, only the ledger's checksums are verified
int verify_folder(const VerifyFlags& flags, const std::optional<signing::PublicKey>& key) {
    const auto folder = flags.folder.empty() ? default_data_folder() : flags.folder;
    if (const auto entered = enter_data_folder(folder); !entered) return fail("verify", entered.error());
    // The default folder is a ring's own, so the loss of its ledger must not turn it into an excerpt.
    const auto excerpt = flags.folder.empty() ? Result<std::optional<Excerpt>>{} : open_excerpt(folder);
    if (!excerpt) return fail("verify", excerpt.error());
    if (*excerpt) return verify_excerpt(flags, **excerpt, key);
    const auto scope = flags.journal ? VerifyScope::journal
                       : key         ? VerifyScope::all_of_any_copy
                                     : VerifyScope::checksums;
    auto report = verify_with_settings(folder, scope);
    // The heads prove that a ledger existed, so a missing ledger means that all signed messages are lost.
    std::error_code ignored;
    const bool is_lost = key && !report && report.error().code == ErrorCode::folder_unusable &&
                         std::filesystem::is_directory(reachable(folder), ignored);
    if (is_lost) {
        VerifyReport lost;
        lost.add({.text = report.error().cause});
        lost.difference = report.error().cause;
        report = std::move(lost);
    }
    if (!report) return fail("verify", report.error().message(), exit_usage);
    const auto excused = key ? excuse_missing_secrets(*report) : std::vector<std::string>{};
    std::optional<signing::HeadsReport> of_heads;
    if (key) {
        auto audited = signing::audit_heads(folder, flags.heads, *key, ProgressLine{"verify"}.callback());
        if (!audited) return fail("verify", "--heads " + audited.error().message(), exit_usage);
        of_heads = std::move(*audited);
    }
    const auto signed_difference = of_heads ? of_heads->difference() : std::nullopt;
    const bool is_inconclusive = of_heads && of_heads->is_inconclusive() && (is_lost || !report->difference);
    const bool is_evidence = (key || report->is_backup) && (report->difference || signed_difference);
    if (is_evidence) drop_hints(*report);
    if (signed_difference) report->difference = signed_difference;
    if (flags.json) {
        auto json = report_as_json(*report);
        if (of_heads) json["heads"] = heads_as_json(*of_heads);
        print_json(json);
    } else if (!flags.quiet) {
        auto lines = describe(*report);
        if (is_inconclusive) lines.back() = fmt::format("{}: {}", signing::inconclusive_label, *report->difference);
        auto more = of_heads ? signing::describe(*of_heads) : std::vector<std::string>{};
        more.insert(more.begin(), excused.begin(), excused.end());
        if (is_evidence) more.emplace_back("keep this folder unchanged as evidence; work on a copy");
        lines.insert(lines.end() - 1, more.begin(), more.end());  // the verdict stays the last line
        for (const auto& line : lines) fmt::print("{}\n", line);
    }
    warn_if_moved("verify", folder);
    if (report->difference) return fail("verify", *report->difference, exit_differs);
    return exit_success;
}

int run(const VerifyFlags& flags) {
    if (!flags.public_key) return verify_folder(flags, std::nullopt);
    const auto key = public_key_from(*flags.public_key);
    if (!key) return fail("verify", key.error());
    if (!flags.heads.empty()) return verify_folder(flags, *key);
    if (flags.proof.empty()) return fail("verify", "--public-key needs --heads or --proof", exit_usage);
    const auto output = flags.json ? ProofOutput::json : flags.quiet ? ProofOutput::nothing : ProofOutput::text;
    return flags.from ? verify_consistency(flags.proof, *flags.from, *key, output)
                      : verify_proof(flags.proof, *key, output);
}

}  // namespace

Command verify_command() {
    auto flags = std::make_shared<VerifyFlags>();
    Command command{"verify", "Check the output against the ledger", [flags] { return run(*flags); }};
    add_folder_argument(command, flags->folder);
    command.add("--journal", &flags->journal, "Check only the output that the journal still covers");
    command.add("--quiet", &flags->quiet, "Print only differences");
    command.add("--json", &flags->json, "Print the report as JSON").excludes = {"--quiet"};
    const std::function<void(const std::string&)> take_key = [flags](const std::string& key) {
        flags->public_key = key;
    };
    command.add("--public-key", take_key, "The signer's public key, or a file that contains it", "KEY|FILE");
    auto& heads =
        command.add("--heads", &flags->heads, "Also check the messages against the signed heads in DIR", "DIR");
    heads.needs = "--public-key";
    heads.excludes = {"--journal"};
    auto& proof =
        command.add("--proof", &flags->proof, "Check only this proof from anel prove, and print its message", "FILE");
    proof.needs = "--public-key";
    proof.excludes = {"folder", "--journal", "--heads"};
    command.add("--from", &flags->from, "The older head, for a proof from anel prove --from", "HEAD").needs = "--proof";
    command.footer =
        "Read-only, so it is safe while the ring runs. Checksums detect corruption; only signed heads detect "
        "tampering.\n"
        "With --heads, the folder can also be an excerpt: rotated files without a ledger, as anel export --heads "
        "copies them.\n"
        "Exit codes: 0 everything matches, 1 differences found or the check is incomplete, 2 nothing to verify.\n\n"
        "Examples:\n"
        "  anel verify shared_data\n"
        "  anel verify shared_data --heads heads --public-key signing.key.pub\n"
        "  anel verify --proof 42.tlog-proof --public-key signing.key.pub\n"
        "  anel verify --proof since-held.proof --from held.head --public-key signing.key.pub";
    return command;
}

}  // namespace anel::command
