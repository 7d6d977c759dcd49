// `anel backup` copies a whole ledger, even while the ring is running.
#include <format>
#include <memory>
#include <print>

#include "common/base/print_error.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/users/permissions.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/backup/audit.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/doctor/running.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/report_json.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/output/removals.hpp"
#include "ring/ledger/output_settings.hpp"
#include "store/backup/backup.hpp"
#include "store/erase/backups.hpp"
#include "store/retention/prune.hpp"
#include "store/signing/heads_folder.hpp"

namespace anel::command {
namespace {

struct BackupFlags {
    std::string folder;
    std::string target;
    std::string heads;
    std::string retention_days;
    bool update = false;
    bool moved = false;
    bool verify = false;
    bool json = false;
    bool forgets = false;
};

/// Returns instructions for restoring the backup. The result is empty if `anel migrate` has closed the source folder,
/// because a ring cannot be started from such a backup.
std::string how_to_restore(const BackupReport& report, const BackupFlags& flags) {
    if (DataFolder::was_moved(flags.folder)) return {};
    return std::format("To restore: anel restore {} FOLDER{}", flags.target,
                       report.is_of_replica ? ", with --replica for a node with ANEL_LEDGER" : "");
}

/// A replica contains only the messages that its node has fetched, so this briefly waits for the node to catch up.
/// @return why the folder may lack acked messages, or an empty string if it is up to date
std::string why_not_current(const std::string& folder) {
    using namespace std::chrono_literals;
    const auto folders = DataFolder::open(folder, Intent::enter);
    if (!folders || folders->kind() != FolderKind::replica) return {};
    Settings settings;
    settings.data = folder;
    const auto round_of = [](const NodeAnswer& answer) { return answer.status ? answer.status->round : 0; };
    std::optional<std::uint64_t> needed;
    for (const auto until = steady_now() + 5s; steady_now() < until; sleep_for(100ms)) {
        const auto ring = doctor::ask_running(settings, 2000);
        if (ring.living.empty()) return "its node is not running";
        if (!ring.is_from_own_node) continue;
        const auto& own =
            *std::next(ring.answers.begin(), std::distance(ring.living.begin(), ring.living.find(*ring.own)));
        needed = needed.value_or(round_of(std::ranges::max(ring.answers, {}, round_of)));
        if (is_serving(own) && own.status->folder_round.value_or(round_of(own)) >= *needed) return {};
    }
    return needed ? "its node is not up to date with the ring" : "its node does not answer";
}

void print_report(BackupReport report, const BackupFlags& flags, bool is_current) {
    report.check.add_accepted_loss(flags.folder);
    if (flags.json) {
        return print_json({{"complete", report.is_intact() && report.damage.empty()},
                           {"current", is_current},
                           {"replaced", report.replaced},
                           {"last_round", report.last_round.value},
                           {"last_sequence", report.last_sequence.value},
                           {"output_bytes", report.output_bytes},
                           {"updated_from", report.updated_from ? nlohmann::json(report.updated_from->value) : nullptr},
                           {"checked_from", report.check.checked_from},
                           {"findings", json_of(report.check.findings)}});
    }
    if (const auto* loss = report.check.find(FindingKind::accepted_loss)) std::print("{}\n", loss->line());
    const auto advice = how_to_restore(report, flags);
    if (report.updated_from) {
        std::print("updated: from sequence {} to {}, now {} of output\n", report.updated_from->value,
                   report.last_sequence.value, plural(report.output_bytes, "byte"));
        for (const auto& name : report.replaced) std::print("replaced: {}, which was missing or damaged\n", name);
        if (flags.verify) std::print("checked: everything\n");
        else
            std::print("checked: the journal, and the output from byte {} on; anel verify {} checks everything\n",
                       report.check.checked_from, flags.target);
        if (!advice.empty()) std::print("{}\n", advice);
        return;
    }
    std::print("copied: {}, {}, {} of output\n", plural(report.last_round.value, "round"),
               plural(report.last_sequence.value, "message"), plural(report.output_bytes, "byte"));
    if (!report.is_intact()) return;
    const auto* state =
        report.check.has(FindingKind::file_missing) ? "has all the files that still exist" : "is complete";
    std::print("verified: the copy {}{}{}\n", state, advice.empty() ? "" : ". ", advice);
}

/// Records the time of the backup in the data folder, so that the nodes can report its age. The file is written as the
/// folder's owner. Does nothing if the source is itself a backup.
Result<void> record_backup(const std::string& folder, std::chrono::sys_seconds begun, const BackupReport& report) {
    const auto folders = ANEL_TRY(DataFolder::open(folder, Intent::inspect));
    return folders.has_backup_files() ? Result<void>{}
                                      : write_backup_time(folders.anel, last_backup_file, begun, report.last_entry);
}

std::unexpected<Error> old_damage_error(const BackupReport& report, const BackupFlags& flags) {
    return modified_externally(std::format(
        "the new messages are backed up, but the backup in {} is damaged: {}. The data folder has no intact copy of "
        "those messages either. Restore an intact copy of the file, or keep this backup, and back up into a new folder",
        flags.target, join(report.damage, "; ")));
}

/// What follows the copy. A failure here leaves the new messages backed up.
struct Afterwards {
    std::vector<std::string> lines;
    std::optional<Error> error;
};

/// The limit comes from the command line, and never from the data folder, whose owner must not shorten a backup.
Result<std::string> expire_old_files(const std::string& target, std::uint64_t days) {
    const auto locked = ANEL_TRY(DataFolder::open(target, Intent::prune));
    const auto removed =
        ANEL_TRY(prune(target, {.limits = {.days = days}, .now_us = moment_now().wall_us, .needs_total = false}))
            .removed;
    if (removed.empty()) return "";
    return std::format("expired: {}, up to sequence {}", plural(removed.size(), "file"), removed.back().last.value);
}

Afterwards follow_up(const BackupFlags& flags, const BackupAudit& audit, const BackupReport& report, std::uint64_t days,
                     const Progress& progress) {
    Afterwards after;
    const auto done = [&]() -> Result<void> {
        ANEL_TRY(audit.copy_heads(report).transform_error([](Error error) {
            error.cause = "the messages are backed up, but the signed heads are not: " + error.cause;
            return error;
        }));
        if (!report.damage.empty()) return old_damage_error(report, flags);
        if (flags.verify || (flags.update && audit.is_behind_signer(report)))
            after.lines.push_back(ANEL_TRY(audit.check(report, progress)));
        // Nothing expires after a failed audit, because the old files may be the evidence.
        if (days != 0) after.lines.push_back(ANEL_TRY(expire_old_files(flags.target, days)));
        return {};
    }();
    std::erase(after.lines, "");
    if (!done) after.error = done.error();
    return after;
}

/// Lets the nodes know whether an update has worked.
void finish_hold(BackupHold& hold, const Result<BackupReport>& report, const Afterwards& after) {
    if (report) hold.finish(after.error);
    // An update that finds its target in use, or its replica behind, has only come at the wrong moment.
    else if (report.error().error_number != EWOULDBLOCK && report.error().code != ErrorCode::try_again)
        hold.finish(report.error());
}

void describe_hold(const BackupHold& hold, const BackupFlags& flags) {
    if (!hold.created()) return;
    print_error(
        "anel backup: from now on, nothing is deleted that this backup lacks. If you stop "
        "updating it, release its hold: anel reader remove {} {}\n",
        *hold.created(), flags.folder);
    for (const auto& name : hold.others()) {
        print_error(
            "anel backup: an earlier backup at this path still has a hold. Unless you will update that one too, "
            "run anel reader remove {} {}\n",
            name, flags.folder);
    }
}

/// Says what is missing from the data folder, although the backup may have it.
void warn_of_gap(const std::string& folder) {
    const auto source = open_to_read(folder);
    if (const auto missing = source ? source->output.first_missing().value_or(std::nullopt) : std::nullopt) {
        print_error("anel backup: in the original, {}{}: {}\n", rotated_name(missing->number), missing_oldest,
                    missing_oldest_hint(folder));
    }
}

/// Returns the exit code for a backup that has no hold. That is a failure if retention may delete what it lacks.
int report_missing_hold(const std::string& folder, const Error& why) {
    const auto source = open_to_read(folder);
    const bool may_delete = source && read_settings(source->folders).value_or(OutputSettings{}).retention.any();
    print_error(
        "anel backup: the backup is complete, but retention will not wait for its next update: {}. The command "
        "must be able to write to {}\n",
        why.cause, folder);
    return may_delete && why.code != ErrorCode::disk_full ? exit_incomplete : exit_success;
}

int forget_gone(const BackupFlags& flags) {
    const auto forgotten = DataFolder::open(flags.folder, Intent::commit).and_then(forget_gone_copies);
    if (!forgotten) return fail("backup", forgotten.error());
    for (const auto& copy : *forgotten) std::print("forgot {}\n", copy);
    if (forgotten->empty()) std::print("nothing to forget: no listed copy is gone\n");
    return exit_success;
}

int run_backup(BackupFlags flags) {
    if (flags.forgets != flags.target.empty())
        return fail("backup", flags.forgets ? "--forget-gone takes no TARGET" : "TARGET is required", exit_usage);
    if (flags.forgets) return forget_gone(flags);
    const auto limits = with_values({}, {"flag", limit_flags(flags.retention_days, "")});
    if (!limits) return fail("backup", limits.error());
    if (const auto listed = signing::list_heads(flags.heads); !listed && !flags.heads.empty())
        return fail("backup", "--heads " + listed.error().message(), exit_usage);
    keep_others_out_like(flags.folder);
    const auto begun = seconds_now();
    const auto lag = why_not_current(flags.folder);
    ProgressLine progress{"backup"};
    BackupHold hold{flags.folder, flags.target};
    const BackupAudit audit{flags.folder, flags.target, flags.heads};
    flags.verify = flags.verify || (flags.update && audit.is_due());
    const auto report = flags.update ? update_backup(flags.folder, flags.target, progress.callback(),
                                                     {flags.verify, flags.moved, &hold})
                                     : backup(flags.folder, flags.target, progress.callback());
    const auto after =
        report ? follow_up(flags, audit, *report, limits->retention.days, progress.callback()) : Afterwards{};
    if (flags.update) finish_hold(hold, report, after);
    progress.clear();
    if (report) print_report(*report, flags, lag.empty());
    for (const auto& line : after.lines) std::print(flags.json ? stderr : stdout, "{}\n", line);
    std::fflush(stdout);
    describe_hold(hold, flags);
    if (!report) return fail("backup", report.error());
    print_notice("backup", flags.folder, Intent::back_up);
    if (!audit.why_not().empty()) print_error("anel backup: {}\n", printable(audit.why_not()));
    if (!report->unlisted.empty())
        print_error("anel backup: anel erase will find this backup only with --also: {}\n", report->unlisted);
    if (const auto* gap = report->check.find(FindingKind::file_missing)) {
        print_error("anel backup: in both the backup and the original, {}\n", gap->line());
    } else {
        warn_of_gap(flags.folder);
    }
    if (!report->is_intact()) return fail("backup", damaged_copy_error(flags.folder).error());
    if (!report->damage.empty())
        return fail("backup", old_damage_error(*report, flags).error().message(), exit_incomplete);
    if (!lag.empty()) {
        print_error(
            "anel backup: {} is a replica, and {}. The backup may lack acked messages, and does not count as fresh\n",
            flags.folder, lag);
    } else if (const auto recorded = flags.update ? record_backup(flags.folder, begun, *report) : Result<void>{};
               !recorded) {
        print_error("anel backup: the backup is complete, but anel status will not show its age: {}\n",
                    recorded.error().cause);
    }
    const int code = hold.error() ? report_missing_hold(flags.folder, *hold.error()) : exit_success;
    return after.error ? fail("backup", *after.error, exit_incomplete) : code;
}

}  // namespace

Command backup_command() {
    auto flags = std::make_shared<BackupFlags>();
    Command command{"backup", "Back up a ledger, even while the ring is running",
                    [flags] { return run_backup(*flags); }};
    command.add("folder", &flags->folder, "The data folder", "FOLDER").required = true;
    command.add("target", &flags->target, "A new or empty folder, or an existing backup with --update", "TARGET");
    command.add("--update", &flags->update, "Incremental backup: copy and verify only what TARGET lacks");
    command
        .add("--verify", &flags->verify,
             "Run the weekly check now: verify and audit everything, and replace damaged files in TARGET")
        .needs = {"--update"};
    command
        .add("--retention-days", &flags->retention_days,
             "Afterwards, delete the files of TARGET that are older than this, such as 7y", "N")
        .needs = "--update";
    command
        .add("--moved", &flags->moved,
             "Go on with a backup whose log was restored or copied to FOLDER from another path")
        .needs = "--update";
    command.add("--heads", &flags->heads, "The signed heads to copy (default: FOLDER-signer/heads)", "DIR");
    command.add("--json", &flags->json, "Print the report as JSON");
    command
        .add("--forget-gone", &flags->forgets,
             "Instead of making a backup, forget the listed backups and mirrors that are gone, and release their holds")
        .excludes = {"--update", "--json"};
    command.footer =
        "The backup contains every message acked before the command started, and is verified after copying.\n"
        "A backup of a replica may be behind if its node is not up to date; the command then prints a warning.\n"
        "An interrupted update still leaves a restorable backup. Files that retention deletes stay in the backup.\n"
        "It also gets the signed heads. Once a week, an update verifies and audits both the backup and the data "
        "folder.\n"
        "Exit codes: 0 success, 1 the backup is incomplete, or the update or audit failed, 2 usage error, no ledger, "
        "or TARGET\n"
        "is not empty (with --update: is in use, or is not a backup of this ledger and history).\n\n"
        "Examples:\n"
        "  anel backup --update shared_data /backups/anel    # every few minutes\n"
        "  anel backup shared_data /backups/monday";
    return command;
}

}  // namespace anel::command
