// `anel repair` fixes a data folder that was modified externally, or accepts the folder as it is.
#include <fmt/format.h>

#include "common/plural.hpp"
#include "ring/node/settings/settings.hpp"
#include "ring/os/privilege.hpp"
#include "ring/services/inspect/backup_commit.hpp"
#include "ring/services/inspect/repair.hpp"
#include "ring/tools/cli/commands.hpp"
#include "ring/tools/cli/files_of_root.hpp"
#include "ring/tools/cli/progress_line.hpp"
#include "ring/tools/cli/report_json.hpp"
#include "ring/tools/key/key.hpp"

namespace anel::command {
namespace {

constexpr int exit_cannot = 1;

struct RepairFlags {
    std::string folder;
    bool adopt = false;
    bool accept_loss = false;
    bool dry_run = false;
    bool json = false;
};

nlohmann::json report_as_json(const RepairReport& report) {
    return {{"findings", json_of(report.findings)},
            {"archives_put_aside", report.archives_put_aside},
            {"exact_from", report.exact_from},
            {"output_bytes", report.output_bytes},
            {"last_round", report.last_round.value},
            {"last_sequence", report.last_sequence.value},
            {"adopted", report.adopted},
            {"old_ledger_folder", json_of(report.old_ledger)},
            {"needs_adoption", report.needs_adoption()}};
}

int run(const RepairFlags& flags) {
    RepairOptions options;
    options.folder = flags.folder.empty() ? default_data_folder() : flags.folder;
    if (flags.folder.empty() && flags.adopt && !flags.dry_run) {
        if (const auto safe = default_folder_to_change(); !safe) return fail("repair", safe.error());
    }
    options.mode = flags.adopt ? RepairMode::adopt : RepairMode::rewrite;
    options.accept_loss = flags.accept_loss;
    options.dry_run = flags.dry_run;
    auto environment = values_of(own_variables());
    for (const auto& setting : setting_table()) {
        if (setting.scope == Setting::Scope::node) environment.erase(setting.name);
    }
    const auto settings = resolve_settings({{"environment", environment}});
    if (!settings) return fail("repair", settings.error());
    if (environment.contains("format")) options.format = settings->format;
    options.settings = settings->output;
    if (FileSystem files; !flags.dry_run) {
        // An interrupted `anel backup --update` leaves hard-linked files, which give_files_of_root() would skip, so
        // finish or roll back that update first. Errors are ignored here because repair() reports them.
        static_cast<void>(settle_restored_backup(files, options.folder));
        leave_data_folder();
    }
    if (const auto given = flags.dry_run ? 0 : give_files_of_root(options.folder); given > 0)
        fmt::print(stderr, "anel repair: transferred {} from root to the owner of {}\n", plural(given, "file"),
                   options.folder.string());
    ProgressLine progress{"repair"};
    options.progress = progress.callback();
    const auto report = repair(options);
    progress.clear();
    if (!report) {
        return fail("repair", report.error().message(),
                    report.error().code == ErrorCode::folder_unusable ? exit_usage : exit_cannot);
    }
    if (flags.json) {
        auto json = report_as_json(*report);
        json["key_names"] = clients_in(options.folder);
        print_json(json);
    } else {
        for (const auto& line : describe(*report, options)) fmt::print("{}\n", line);
        if (flags.adopt && report->has(FindingKind::ledger_copied)) print_restored_keys(options.folder);
    }
    return report->adopted || !(report->needs_adoption() || report->needs_operator()) ? exit_success : exit_cannot;
}

}  // namespace

Command repair_command() {
    auto flags = std::make_shared<RepairFlags>();
    Command command{"repair", "Repair a modified data folder, or adopt a copied one", [flags] { return run(*flags); }};
    add_folder_argument(command, flags->folder);
    command.add("--adopt", &flags->adopt,
                "Accept a copied folder, text without a ledger, or damage that the journal cannot repair");
    command
        .add("--accept-loss", &flags->accept_loss,
             "Adopt even an incomplete backup or a damaged journal, and keep what is intact")
        .needs = {"--adopt"};
    command.add("--dry-run", &flags->dry_run, "Show what would be done; safe while nodes are running");
    command.add("--json", &flags->json, "Print the report as JSON");
    command.footer =
        "Rewrites the parts of output.txt that differ from the journal. Stop all nodes first.\n"
        "If there is no ledger, --adopt creates one, in the format given by ANEL_FORMAT or found in the text.\n"
        "Exit codes: 0 repaired, adopted or nothing to do, 1 some damage cannot be repaired, 2 the folder has no\n"
        "ledger to repair, a node is running, or --adopt was used on a replica.\n\n"
        "Examples:\n"
        "  anel repair --dry-run shared_data\n"
        "  anel repair --adopt shared_data    # after copying the folder";
    return command;
}

}  // namespace anel::command
