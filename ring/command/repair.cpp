// `anel repair`: repairs a data folder that something other than the ring has changed, or accepts it as it is.
#include <fmt/format.h>

#include "ring/command/commands.hpp"
#include "ring/command/key.hpp"
#include "ring/command/progress_line.hpp"
#include "ring/command/report_json.hpp"
#include "ring/daemon/settings.hpp"
#include "ring/inspect/repair.hpp"

namespace anel::command {
namespace {

constexpr int exit_cannot = 1;

struct RepairFlags {
    std::string folder;
    bool adopt = false;
    bool dry_run = false;
    bool json = false;
};

/// [[first round, last round], ...]
nlohmann::json rounds_of(const std::vector<IndexDamage>& damages) {
    auto all = nlohmann::json::array();
    for (const auto& damage : damages) all.push_back({damage.first.value, damage.last.value});
    return all;
}

nlohmann::json report_as_json(const RepairReport& report) {
    return {{"rewritten", json_of(report.rewritten)},
            {"lost", json_of(report.lost)},
            {"changed", json_of(report.changed)},
            {"unchecked", json_of(report.unchecked)},
            {"after", report.after ? json_of({*report.after}) : nlohmann::json::array()},
            {"appended_at", json_of(report.appended_at)},
            {"sums_lost_from", json_of(report.sums_lost_from)},
            {"index_rewritten", rounds_of(report.index_rewritten)},
            {"index_lost", rounds_of(report.index_lost)},
            {"archives_put_aside", report.archives_put_aside},
            {"output_missing", report.output_missing},
            {"output_replaced", report.output_replaced},
            {"ledger_copied", report.ledger_copied},
            {"journal_from", report.journal_from},
            {"output_end", report.output_end},
            {"last_round", report.last_round.value},
            {"last_sequence", report.last_sequence.value},
            {"adopted", report.adopted},
            {"old_ledger", json_of(report.old_ledger)},
            {"needs_adoption", report.needs_adoption()}};
}

int run(const RepairFlags& flags) {
    RepairOptions options;
    options.folder = flags.folder.empty() ? default_data_folder() : flags.folder;
    options.mode = flags.adopt ? RepairMode::adopt : RepairMode::rewrite;
    options.dry_run = flags.dry_run;
    if (const auto environment = values_of_environment(); environment.contains("format")) {
        const auto settings = resolve_settings({{"ANEL_FORMAT", {{"format", environment.at("format")}}}});
        if (!settings) return fail("repair", settings.error().text, exit_usage);
        options.format = settings->node.format;
    }
    ProgressLine progress{"repair"};
    options.progress = progress.callback();
    const auto report = repair(options);
    progress.clear();
    if (!report) {
        return fail("repair", report.error().text,
                    report.error().code == ErrorCode::folder_unusable ? exit_usage : exit_cannot);
    }
    if (flags.json) {
        auto json = report_as_json(*report);
        json["keys"] = clients_in(options.folder);
        print_json(json);
    } else {
        for (const auto& line : describe(*report, options)) fmt::print("{}\n", line);
        if (flags.adopt && report->ledger_copied) print_restored_keys(options.folder);
    }
    return report->adopted || !report->needs_adoption() ? exit_success : exit_cannot;
}

}  // namespace

Command repair_command() {
    auto flags = std::make_shared<RepairFlags>();
    Command command{"repair", "Repair a data folder that was changed by something other than the ring",
                    [flags] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder (default: ANEL_DATA, shared_data or .)", "FOLDER");
    command.add("--adopt", &flags->adopt,
                "Accept what the journal cannot restore, a copied folder, or text without a ledger");
    command.add("--dry-run", &flags->dry_run, "Only print what would be done; the nodes may be running");
    command.add("--json", &flags->json, "Print the report as JSON");
    command.footer =
        "Rewrites the parts of output.txt that differ from the journal. All nodes must be stopped.\n"
        "If there is no ledger, --adopt makes one in the format of ANEL_FORMAT, or else of the text.\n"
        "Exit code: 0 repaired, adopted or nothing to do, 1 something cannot be restored,\n"
        "2 the folder has nothing to repair, a node is running, or --adopt on one machine's folder of several.\n\n"
        "Examples:\n  anel repair --dry-run shared_data\n"
        "  anel repair --adopt shared_data    # after restoring a backup";
    return command;
}

}  // namespace anel::command
