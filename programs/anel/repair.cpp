// `anel repair` fixes a data folder that was modified externally, or accepts the folder as it is.
#include <memory>
#include <print>

#include "common/base/print_error.hpp"
#include "common/files/io/bad_blocks.hpp"
#include "common/files/users/permissions.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/key/key.hpp"
#include "programs/anel/support/files_of_root.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/report_json.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/settings/settings.hpp"
#include "store/repair/auto_repair.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/repair/healing/heal.hpp"
#include "store/repair/plan.hpp"

namespace anel::command {
namespace {

constexpr int exit_unrepaired = 1;

struct RepairFlags {
    std::string folder;
    std::string from;
    std::uint64_t first_sequence = 0;
    bool automatic = false;
    bool adopt = false;
    bool accept_loss = false;
    bool dry_run = false;
    bool json = false;
};

nlohmann::json report_as_json(const RepairReport& report) {
    return {{"findings", json_of(report.findings)},
            {"archives_put_aside", report.archives_put_aside},
            {"saved_text", report.saved_text},
            {"exact_from", report.exact_from},
            {"output_bytes", report.output_bytes},
            {"last_round", report.last_round.value},
            {"last_sequence", report.last_sequence.value},
            {"adopted", report.adopted},
            {"migrated", report.is_migrated},
            {"first_step", report.preparation ? nlohmann::json(name_of(*report.preparation)) : nullptr},
            {"rebuilt_messages", report.rebuilt ? report.messages : 0},
            {"old_ledger_folder", json_of(report.old_ledger)},
            {"needs_adoption", report.needs_adoption()}};
}

void print_healed(const HealReport& report, const RepairFlags& flags) {
    if (flags.json) return;
    const auto* would = flags.dry_run ? "would be " : "";
    for (const auto& name : report.healed) std::print("{}healed from {}: {}\n", would, flags.from, name);
    for (const auto& name : report.deleted) std::print("{}deleted, and a node will rebuild it: {}\n", would, name);
}

void print_unhealed(const HealReport& report, const RepairFlags& flags) {
    if (flags.json) return;
    for (const auto& line : report.left) std::print("cannot heal {}\n", line);
}

Result<HealReport> heal_and_print(const RepairFlags& flags, const RepairOptions& options, ProgressLine& progress) {
    auto healed = heal({.folder = options.folder,
                        .source = flags.from,
                        .dry_run = flags.dry_run,
                        .missing_output = flags.adopt ? MissingOutput::allow : MissingOutput::refuse,
                        .progress = options.progress});
    progress.clear();
    if (healed) print_healed(*healed, flags);
    if (!healed || !healed->lacks_space) return healed;
    print_unhealed(*healed, flags);
    return too_full_to_heal();
}

/// After heal(), the nodes have to be stopped only if there is work left for a plain repair.
Result<RepairReport> repair_rest(const RepairOptions& options) {
    if (options.source.empty() || options.mode == RepairMode::adopt) return repair(options);
    auto plan = ANEL_TRY(plan_repair(options));
    return plan.changes_folder() ? repair(options) : std::move(plan.report);
}

/// Gives the files that root has put into the folder to its owner, who could not read them otherwise.
void take_over_from_root(const std::filesystem::path& folder, Intent intent) {
    const auto opened = DataFolder::open(folder, Intent::enter);
    if (!opened || !opened->allows(intent) || count_root_files(folder).count == 0) return;
    // An interrupted `anel backup --update` leaves hard-linked files, which chown_root_files() would skip. Errors are
    // ignored here, because repair() reports them.
    static_cast<void>(settle_restored_backup(folder));
    leave_data_folder();
    if (const auto given = chown_root_files(folder); given > 0)
        print_error("anel repair: transferred {} from root to the owner of {}\n", plural(given, "file"),
                    folder.string());
}

bool serves_every_message(const RepairOptions& options) {
    const auto report = verify_ledger(options.folder, VerifyScope::checksums, options.progress);
    return report && !report->difference && report->given_up == 0;
}

int fail_repair(Error error) {
    if (error.code == ErrorCode::disk_full) error.hint = "free some space, and run this command again";
    return fail("repair", error.message(), error.code == ErrorCode::folder_unusable ? exit_usage : exit_unrepaired);
}

int run(const RepairFlags& flags) {
    RepairOptions options;
    const auto folder = folder_to_change("repair", flags.folder);
    if (!folder) return fail("repair", folder.error());
    options.folder = *folder;
    keep_others_out_like(options.folder);
    if (flags.automatic) {
        const auto done = auto_repair(options.folder);
        if (done && !done->empty()) std::print("{}\n", *done);
        return done ? exit_success : fail("repair", done.error());
    }
    if (flags.folder.empty() && flags.adopt && variable("ANEL_DATA").empty() && options.folder.is_relative()) {
        if (const auto safe = check_is_of_ring(*folder); !safe) return fail("repair", safe.error());
    }
    options.mode = flags.adopt ? RepairMode::adopt : RepairMode::rewrite;
    options.accept_loss = flags.accept_loss;

    if (flags.first_sequence != 0) options.first_sequence = Sequence{flags.first_sequence};
    options.source = flags.from;
    auto environment = values_of(own_variables());
    for (const auto& setting : setting_table()) {
        if (setting.scope == Setting::Scope::node) environment.erase(setting.name);
    }
    const auto settings = resolve_settings({{"environment", environment}});
    if (!settings) return fail("repair", settings.error());
    if (environment.contains("format")) options.format = settings->format;
    options.settings = settings->output;
    BadBlocks bad_blocks;
    if (!flags.dry_run) take_over_from_root(options.folder, options.intent());
    print_notice("repair", options.folder, options.intent());
    ProgressLine progress{"repair"};
    options.progress = progress.callback();
    auto healed = flags.from.empty() ? HealReport{} : heal_and_print(flags, options, progress);
    if (!healed) return fail_repair(healed.error());
    // A damaged ledger has to be salvaged first, and is healed afterwards.
    if (healed->obstacle && !flags.accept_loss) return fail_repair(*healed->obstacle);
    bool has_healed = !healed->healed.empty() || !healed->deleted.empty();
    // The check below would only list the same damage again.
    if (flags.dry_run && has_healed && !flags.json) {
        print_unhealed(*healed, flags);
        return healed->left.empty() ? exit_success : exit_unrepaired;
    }
    auto report = flags.dry_run ? preview_repair(options) : repair_rest(options);
    progress.clear();
    if (!report) {
        print_unhealed(*healed, flags);
        return fail_repair(report.error());
    }
    report->saved_text.insert(report->saved_text.begin(), healed->saved_text.begin(), healed->saved_text.end());
    print_healed(report->healing, flags);
    // The repair may have cured what the first attempt could not, so only the last attempt says what is left.
    const bool heals_again = !flags.from.empty() && !flags.dry_run &&
                             (healed->obstacle || !healed->left.empty() || (flags.adopt && report->gives_up_text()));
    auto more = heals_again ? heal_and_print(flags, options, progress) : HealReport{};
    if (more && more->obstacle) more = std::unexpected{Error{*more->obstacle}};
    if (heals_again && more) healed->left = more->left;
    if (more) print_unhealed(*healed, flags);
    const auto healed_first = healed->healed.size();
    std::ranges::copy(report->healing.healed, std::back_inserter(healed->healed));
    if (more) std::ranges::copy(more->healed, std::back_inserter(healed->healed));
    if (healed->healed.size() > healed_first) {
        has_healed = true;
        report->is_loss_healed = report->gives_up_text() && serves_every_message(options);
        progress.clear();
    }
    if (flags.json) {
        auto json = report_as_json(*report);
        json["key_names"] = clients_in(options.folder);
        json["healed"] = healed->healed;
        json["not_healed"] = healed->left;
        print_json(json);
    } else {
        auto lines = describe(*report, options);
        if (has_healed && report->leaves_usable_folder() && !report->adopted) lines.back() = "repaired";
        for (const auto& line : lines) std::print("{}\n", line);
        if (flags.adopt && report->has(FindingKind::ledger_copied)) print_restored_keys(options.folder);
    }
    if (!more) return fail_repair(more.error());  // after the report, which says what the salvage has given up
    return report->leaves_usable_folder() ? exit_success : exit_unrepaired;
}

}  // namespace

Command repair_command() {
    auto flags = std::make_shared<RepairFlags>();
    Command command{"repair", "Repair a modified data folder, or adopt a copied one", [flags] { return run(*flags); }};
    add_folder_argument(command, flags->folder);
    command.add("--from", &flags->from,
                "Restore damaged older output and indexes from this backup or replica; safe while nodes are running",
                "BACKUP");
    command.add("--adopt", &flags->adopt,
                "Accept a copied folder, an earlier version's folder, text without a ledger, or damage that the "
                "journal cannot repair");
    command
        .add("--accept-loss", &flags->accept_loss,
             "Adopt even an incomplete backup, a damaged journal or malformed text, and keep what is intact")
        .needs = {"--adopt"};
    command
        .add("--first-sequence", &flags->first_sequence,
             "Number of the oldest message, if classic text without a ledger lacks its first files", "N")
        .needs = {"--adopt"};
    command.add("--dry-run", &flags->dry_run, "Show what would be done; safe while nodes are running");
    command.add("--json", &flags->json, "Print the report as JSON");
    command
        .add("--auto", &flags->automatic,
             "Repair or adopt as the demo does: only if no message is lost, and never a backup, or a folder with keys, "
             "named readers or a recorded backup")
        .excludes = {"--from", "--adopt", "--dry-run", "--json"};
    command.footer =
        "Rewrites the parts of output.txt that differ from the journal, and saves a copy of them. Stop all nodes "
        "first.\n"
        "Older damage needs --from, which copies only what matches this ledger's checksums.\n"
        "If there is no ledger, --adopt rebuilds it from the output files. It also migrates earlier formats.\n"
        "Exit codes: 0 repaired, adopted or nothing to do, 1 some damage cannot be repaired, 2 the folder has no\n"
        "ledger to repair, a node is running, or --adopt was used on a replica.\n\n"
        "Examples:\n"
        "  anel repair --dry-run shared_data\n"
        "  anel repair shared_data --from /backups/anel\n"
        "  anel repair --adopt shared_data    # after copying the folder";
    return command;
}

}  // namespace anel::command
