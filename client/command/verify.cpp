// `anel verify`: audits the whole ledger against the output.
#include <fmt/format.h>

#include "client/command/commands.hpp"
#include "client/command/moved_folder.hpp"
#include "client/command/progress_line.hpp"
#include "client/command/report_json.hpp"
#include "ring/inspect/audit.hpp"

namespace anel::command {
namespace {

constexpr int exit_differs = 1;

struct VerifyFlags {
    std::string folder;
    bool journal = false;
    bool quiet = false;
    bool json = false;
};

nlohmann::json report_as_json(const AuditReport& report) {
    return {{"clean", !report.difference},
            {"difference", json_of(report.difference)},
            {"faults", json_of(report.faults)},
            {"unreadable", report.unreadable},
            {"last_round", report.last_round.value},
            {"last_sequence", report.last_sequence.value},
            {"output_bytes", report.output_bytes},
            {"files", report.files},
            {"removed_files", report.removed_files},
            {"removed_bytes", report.removed_bytes},
            {"exact_from", report.exact_from},
            {"block_bytes_end", report.block_bytes_end},
            {"adopted_bytes", report.adopted_bytes},
            {"segments", report.segments},
            {"rounds", report.rounds},
            {"messages", report.messages},
            {"first_round", report.first_round.value},
            {"checkpoint", json_of(report.checkpoint)},
            {"filler_lines", report.filler_lines},
            {"filler_bytes", report.filler_bytes},
            {"sessions", report.sessions},
            {"counted_rounds", report.counted_rounds},
            {"trailing_bytes", report.trailing_bytes},
            {"last_round_pending", report.last_round_pending}};
}

int run(const VerifyFlags& flags) {
    const auto folder = flags.folder.empty() ? default_data_folder() : flags.folder;
    const auto report =
        audit(folder, flags.journal ? AuditScope::journal : AuditScope::all, ProgressLine{"verify"}.callback());
    if (!report) return fail("verify", report.error().text, exit_usage);
    if (flags.json) {
        print_json(report_as_json(*report));
    } else if (!flags.quiet) {
        for (const auto& line : describe(*report)) fmt::print("{}\n", line);
    }
    warn_if_moved("verify", folder);
    if (report->difference) return fail("verify", *report->difference, exit_differs);
    return exit_success;
}

}  // namespace

Command verify_command() {
    auto flags = std::make_shared<VerifyFlags>();
    Command command{"verify", "Audit the whole ledger against the output", [flags] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder (default: ANEL_DATA, shared_data or .)", "FOLDER");
    command.add("--journal", &flags->journal, "Check only the part of the output that the journal still has");
    command.add("--quiet", &flags->quiet, "Print only differences");
    command.add("--json", &flags->json, "Print the report as JSON").excludes = {"--quiet"};
    command.footer =
        "It only reads, so the ring may be running.\n"
        "Exit code: 0 everything matches, 1 something differs, 2 there is nothing to audit.\n\n"
        "Example:\n  anel verify shared_data";
    return command;
}

}  // namespace anel::command
