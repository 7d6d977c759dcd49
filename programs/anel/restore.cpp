// `anel restore`: turns a backup into a data folder.
#include "store/backup/restore.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <format>
#include <memory>
#include <print>

#include "common/files/io/bad_blocks.hpp"
#include "common/files/users/permissions.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/concat.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/erase/records.hpp"
#include "programs/anel/key/key.hpp"
#include "programs/anel/support/files_of_root.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/report_json.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/quantity.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "store/erase/rewrite.hpp"

namespace anel::command {
namespace {

struct RestoreFlags {
    std::string backup;
    std::string folder;
    std::string retention_bytes;
    std::string heads;
    bool yes = false;
    bool as_backed_up = false;
    bool accept_loss = false;
    bool replica = false;
    bool json = false;
};

/// If the package's nodes use this folder, returns the mode that the package gives it, and adopts the nodes' umask. The
/// backup's own mode may come from the tool that downloaded it.
std::optional<mode_t> prepare_package_modes(const std::filesystem::path& folder) {
    std::error_code ignored;
    const auto without_slash = (absolute(folder, ignored) / "").lexically_normal().parent_path();
    if (package_nodes_of(without_slash).empty()) return std::nullopt;
    ::umask(S_IWGRP | S_IWOTH);
    return S_IRWXU | S_IRGRP | S_IXGRP;
}

/// A practice restore has no signer beside it, and its backup names another folder.
std::optional<signing::RestoreAudit> find_signer(const RestoreFlags& flags, std::vector<std::string>& problems) {
    const auto heads = flags.heads.empty() ? signer_files_of(flags.folder).heads : std::filesystem::path{flags.heads};
    const auto of_backup = std::filesystem::path{flags.backup} / signing::heads_folder_name;
    if (flags.heads.empty()) {
        const auto source = DataFolder::open(flags.backup, Intent::inspect).transform(read_source);
        if (!callers_file_status(heads.parent_path()) &&
            (source != place_of_folder(flags.folder) || !callers_file_status(of_backup)))
            return std::nullopt;
        if (const auto safe = check_out_of_reach(heads, flags.folder); !safe) {
            problems.push_back(safe.error().cause + "; to let the signer go on, restore again with --heads");
            return std::nullopt;
        }
    }
    return signing::RestoreAudit{heads, of_backup, find_public_key(flags.folder).value_or(FoundKey{}).key};
}

/// The restore may lose the record of an erasure, and only the old folder can prove that one.
void prove_erasures(const RestoreFlags& flags) {
    if (!flags.yes || flags.as_backed_up || flags.replica) return;
    const auto heads = require_heads(flags.folder, flags.heads).value_or("");
    const auto locked = DataFolder::open(flags.folder, Intent::replace);
    FolderReader reader{flags.folder};
    if (locked && locked->kind() == FolderKind::live && reader.refresh())
        static_cast<void>(prove_records(reader, heads, 0));
}

std::string limits_text(const RetentionLimits& limits) {
    return std::format("{} and {}",
                       limits.bytes == 0 ? "no size limit" : "the size limit of " + bytes_text(limits.bytes),
                       limits.days == 0 ? "no age limit" : "the age limit of " + plural(limits.days, "day"));
}

std::vector<std::string> describe(const KeptDecisions& kept) {
    std::vector<std::string> parts;
    if (!kept.erased.empty())
        parts.push_back(
            std::format("the erasure of {} ({})", plural(kept.erased.count(), "message"), kept.erased.text()));
    const auto add_names = [&](const char* what, const std::vector<std::string>& names) {
        if (!names.empty()) parts.push_back(what + printable(join(names, ", ")));
    };
    add_names("the revocation of ", kept.revoked_keys);
    add_names("the newer key of ", kept.newer_keys);
    if (kept.limits) parts.push_back(limits_text(*kept.limits));
    add_names("the changes to the named readers ", kept.readers);
    return parts;
}

void print_decisions(const RestoreReport& report, const RestoreFlags& flags) {
    if (!report.unerased.empty()) std::print("erased in the original, but back now: {}\n", report.unerased.text());
    if (flags.replica) {
        std::print(
            "not kept, because this is a replica: later changes of limits and named readers. Its node gets the current "
            "keys from the servers\n");
        return;
    }
    if (!report.kept)
        return std::print("not kept: erasures, revoked keys, lifted limits and named readers from after the backup\n");
    const auto& kept = *report.kept;
    const auto parts = describe(kept);
    for (const auto& part : parts) std::print("kept: {}\n", part);
    if (parts.empty() && kept.has_old_folder && kept.ignored.empty())
        std::print("kept: nothing had been decided since the backup\n");
    if (!kept.erased.empty())
        std::print("{} still has that text; --as-backed-up would bring it back\n", printable(flags.backup));
    if (kept.lacks_proof && report.signer)
        std::print(
            "the record of an erasure was lost before it was signed; once the nodes run, repeat that anel erase, or "
            "audits will fail\n");
    for (const auto& file : kept.ignored)
        std::print("ignored: {} is damaged or missing, so it decides nothing\n", printable(file));
    if (kept.stays_closed)
        std::print(
            "the ring stays closed, although its last key was removed with --open: create a key, or remove "
            ".anel/clients\n");
    if (kept.was_closed)
        std::print(
            "the ring stays closed, although the backup needed no keys: give each client one with anel key new, or "
            "remove .anel/clients\n");
    for (const auto& reason : kept.erased_lost) {
        std::print(
            "an erasure{} named messages that are lost now; repeat it with anel erase once the senders have caught "
            "up\n",
            reason.empty() ? "" : std::format(" ({})", printable(reason)));
    }
    const auto newest = printable(kept.newest.empty() || kept.has_old_folder ? flags.backup : kept.newest);
    if (!kept.has_newest_keys)
        std::print(
            "without the old data folder's keys, those that were revoked after the backup in {} may work again\n",
            newest);
    if (kept.has_old_folder) return;
    std::print("{} undone\n",
               report.is_of_replica ? "later changes of named readers are" : "any erasure that reached no backup is");
    if (kept.limits_in_force.any())
        std::print(
            "the log has {}. If you lifted a limit after that backup, lift it again with anel settings before you "
            "start the nodes\n",
            limits_text(kept.limits_in_force));
}

void print_set_aside(const RestoreReport& report) {
    if (!report.earlier.empty()) {
        std::print("set aside: the earlier log is in {}{}\n", printable(report.earlier.string()),
                   report.lost.empty() ? ""
                                       : std::format(", with {} that the restored one lacks ({})",
                                                     plural(report.lost.count(), "message"), report.lost.text()));
    }
    if (report.was_other_log)
        std::print("that was another log than the backup's, so none of its keys, limits or readers apply\n");
    for (const auto& path : report.earlier_backups)
        std::print("set aside: the backup with later messages is in {}; the next update begins a new one\n",
                   printable(path.string()));
    if (!report.signer || !report.signer->objection.empty()) return;
    if (const auto& unpinned = report.signer->unpinned; !unpinned.empty())
        std::print("signer: no remaining head proves {}, so audits will list that as not verified\n", unpinned.text());
    if (report.signer->has_new_tree)
        std::print("signer: a new tree begins after sequence {}; tell your auditor\n", report.signer->end.value);
    else std::print("signer: no signed message was lost, so its tree goes on\n");
}

nlohmann::json kept_as_json(const KeptDecisions& kept) {
    return {{"erased", kept.erased.list()},
            {"erasures_to_repeat", kept.erased_lost},
            {"revoked_keys", kept.revoked_keys},
            {"newer_keys", kept.newer_keys},
            {"retention_bytes", json_of(kept.limits.transform([](const auto& limits) { return limits.bytes; }))},
            {"retention_days", json_of(kept.limits.transform([](const auto& limits) { return limits.days; }))},
            {"readers", kept.readers},
            {"ignored", kept.ignored},
            {"from_old_folder", kept.has_old_folder}};
}

/// Prints what the operator still has to do, and returns the exit code.
int report_problems(const RestoreReport& report) {
    std::fflush(stdout);
    auto problems = report.problems;
    if (report.signer && !report.signer->objection.empty())
        problems.push_back(report.signer->objection +
                           ". The signer will not begin a new tree by itself; see anel verify");
    for (const auto& line : problems) fail("restore", "the log is restored, but " + line, exit_incomplete);
    return problems.empty() ? exit_success : exit_incomplete;
}

void print_reservations(const RestoreReport& report, const RestoreFlags& flags) {
    if (report.files_left_out > 0) {
        std::print("left out: {}, with the messages before sequence {}. Keep {}, which still has them\n",
                   plural(report.files_left_out, "old file"), report.first_sequence.value, flags.backup);
    }
    if (std::ranges::any_of(report.findings, &VerifyFinding::is_side_file)) {
        std::print(
            "not verified: keys and settings that differ from the backup's list are left out, and cursors that "
            "it does not confirm are rewound\n");
    }
}

int run_restore(const RestoreFlags& flags) {
    const auto limits = with_values({}, {"flag", limit_flags("", flags.retention_bytes)});
    if (!limits) return fail("restore", limits.error());
    const auto mode = prepare_package_modes(flags.folder);
    keep_others_out_like(flags.backup);
    BadBlocks bad_blocks;
    ProgressLine progress{"restore"};
    prove_erasures(flags);
    std::vector<std::string> problems;
    RestoreOptions options{.backup = flags.backup,
                           .folder = flags.folder,
                           .replaces = flags.yes,
                           .find_signer = [&] { return find_signer(flags, problems); },
                           .accept_loss = flags.accept_loss,
                           .as_replica = flags.replica,
                           .retention_bytes = limits->retention.bytes,
                           .mode = mode,
                           .progress = progress.callback(),
                           .copied = [&] { static_cast<void>(chown_root_files(flags.folder)); }};
    if (!flags.as_backed_up) options.erase = std::bind_back(erase_in_restored, options.progress);
    auto report = restore(options);
    progress.clear();
    if (!report) return fail("restore", report.error());
    std::erase_if(report->findings, std::not_fn(&VerifyFinding::is_fault));
    report->add_accepted_loss(flags.folder);
    report->problems.append_range(problems);
    if (flags.json) {
        print_json({{"last_round", report->last_round.value},
                    {"last_sequence", report->last_sequence.value},
                    {"first_sequence", report->first_sequence.value},
                    {"findings", json_of(report->findings)},
                    {"unerased", report->unerased.list()},
                    {"kept", report->kept ? kept_as_json(*report->kept) : nullptr},
                    {"earlier", report->earlier.empty() ? nullptr : nlohmann::json(report->earlier)},
                    {"earlier_backups", report->earlier_backups},
                    {"lost", report->lost.list()},
                    {"new_tree", report->signer && report->signer->objection.empty() && report->signer->has_new_tree},
                    {"key_names", clients_in(flags.folder)}});
        return report_problems(*report);
    }
    for (const auto& finding : report->findings) {
        if (finding.is_fault) std::print("{}: {}\n", flags.accept_loss ? "accepted" : "repaired", finding.text);
        else std::print("{}\n", finding.line());
    }
    print_decisions(*report, flags);
    print_set_aside(*report);
    print_reservations(*report, flags);
    std::print("restored and verified: {} of output, up to sequence {}. Start {} on {}\n",
               plural(report->output_bytes - report->removed_bytes, "byte"), report->last_sequence.value,
               flags.replica ? "the node with ANEL_LEDGER" : "the ring", flags.folder);
    if (flags.replica) return exit_success;
    if (report->is_of_replica)
        std::print("This is a standalone ring. To rejoin a ring on several machines, use --replica instead.\n");
    if (!report->kept || !report->kept->has_newest_keys) print_restored_keys(flags.folder);
    return report_problems(*report);
}

}  // namespace

Command restore_command() {
    auto flags = std::make_shared<RestoreFlags>();
    Command command{"restore", "Restore a backup into a stopped data folder, or a new one",
                    [flags] { return run_restore(*flags); }};
    command.add("backup", &flags->backup, "A folder made by anel backup", "BACKUP").required = true;
    command
        .add("folder", &flags->folder, "The data folder, whose nodes must be stopped, or a new or empty folder",
             "FOLDER")
        .required = true;
    command.add("--yes", &flags->yes, "If FOLDER has a log, set it aside in FOLDER/earlier.N");
    command.add("--as-backed-up", &flags->as_backed_up,
                "Also go back to the backup's keys, limits, named readers and erased text");
    command.add("--heads", &flags->heads, "The folder of the signer that is to go on (default: FOLDER-signer/heads)",
                "DIR");
    command.add("--accept-loss", &flags->accept_loss, "Restore the rest if parts of the backup are missing or damaged");
    command.add("--retention-bytes", &flags->retention_bytes,
                "Leave out the oldest files, so that the output and its index fit in this size, such as 20G", "BYTES");
    command.add("--replica", &flags->replica, "Restore one machine of a ring whose NATS stream has survived")
        .excludes = {"--accept-loss", "--heads"};
    command.add("--json", &flags->json, "Print the report as JSON");
    command.footer =
        "Copies the backup, verifies all of it, and begins a new ledger that continues it. Nothing is deleted.\n"
        "Erasures, revoked and newer keys, lifted limits and named readers carry over from FOLDER, or else from its "
        "newest\n"
        "backup. The incremental backup and the signer go on. If the command fails or is interrupted, run it again.\n"
        "Exit codes: 0 success, 1 the backup is incomplete or cannot be copied, or the restored log fails its audit,\n"
        "2 usage error, BACKUP is not a backup, a node is running, or FOLDER is not empty and --yes is missing.\n\n"
        "Examples:\n"
        "  anel restore /backups/anel shared_data --yes\n"
        "  anel restore /backups/anel /tmp/practice";
    return command;
}

}  // namespace anel::command
