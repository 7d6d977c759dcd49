#include "features/reading/commands/export/command.hpp"

#include <memory>

namespace anel::command {

Command export_command(const Run<ExportFlags>& run) {
    auto flags = std::make_shared<ExportFlags>();
    Command command{"export", "Convert rotated files to JSON Lines or CSV, or make an excerpt or a report for an audit",
                    [flags, run] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder", "FOLDER").required = true;
    command.add("target", &flags->target, "Destination folder, created if missing", "TARGET").required = true;
    auto& format = command.add("--format", &flags->format, "Export format");
    format.show_default = true;
    format.one_of = {"jsonl", "csv"};
    command.add(
        "--parse-json", &flags->parse_json,
        "Embed JSON payloads as objects, like anel read --parse-json; use the same setting for every export to TARGET");
    command.add("--follow", &flags->follow, "Keep exporting files as they are rotated, until stopped");
    command.add("--reader", &flags->reader, "Register a named reader in FOLDER, so that retention waits for the export",
                "NAME");
    command.add("--json", &flags->json, "Print one JSON object per exported file");
    command
        .add("--heads", &flags->heads,
             "Make an excerpt, or with a filter or --csv a report, that the signed heads in DIR prove", "DIR")
        .excludes = {"--format", "--parse-json", "--follow", "--reader", "--json"};
    command.add("--since", &flags->since, "Begin the excerpt or report at this time", "TIME").needs = "--heads";
    command.add("--until", &flags->until, "End the excerpt or report with this time", "TIME").needs = "--heads";
    add_filter_options(command, flags->filter);
    command
        .add("--csv", &flags->csv,
             "The columns of a report, as for anel read --csv (default: @sequence, @time, @client and the fields of "
             "--where)",
             "FIELDS")
        .needs = "--heads";
    command.footer =
        "Each rotated file (output.NNNNNN.txt, or its archive) becomes one file in TARGET, with the same rows as\n"
        "anel read --json. A file appears only once it is complete and durable. Existing files are never changed,\n"
        "so use the same filter for every export to TARGET.\n"
        "With --heads, TARGET must be new or empty, and becomes an excerpt: whole files that anel verify, read and "
        "prove\n"
        "accept without the ledger. It contains no keys. This requires the jsonl format.\n"
        "With a filter or --csv as well, it becomes a report: rows.csv has the matches of the whole log, and proofs "
        "has a\n"
        "proof for each. The proofs disclose whole messages, and cannot show that no other message matches.\n"
        "Exit codes: 0 success, 1 messages were deleted or damaged, TARGET contains rows from a different\n"
        "history, the export was interrupted (without --follow), all messages are in an output.txt that never "
        "rotates,\n"
        "part of the period is not rotated or signed yet, or a report would be empty, 2 usage error or no ledger.\n\n"
        "Examples:\n"
        "  anel export shared_data /srv/rows --format csv --follow\n"
        "  anel export shared_data second-quarter --heads heads --since 2026-04-01 --until 2026-07-01\n"
        "  anel export shared_data report --heads heads --where actor=u123 --csv @time,type,cents";
    return command;
}

}  // namespace anel::command
