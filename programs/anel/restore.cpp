// `anel restore`: turns a backup into a data folder.
#include "store/backup/restore.hpp"

#include <sys/stat.h>

#include <algorithm>
#include <memory>
#include <print>

#include "common/files/io/bad_blocks.hpp"
#include "common/files/users/permissions.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/key/key.hpp"
#include "programs/anel/support/files_of_root.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/report_json.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/settings/ledger_settings.hpp"

namespace anel::command {
namespace {

struct RestoreFlags {
    std::string backup;
    std::string folder;
    std::string retention_bytes;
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

void print_reservations(const RestoreReport& report, const RestoreFlags& flags) {
    if (!report.unerased.empty()) std::print("erased in the original, but back now: {}\n", report.unerased.text());
    std::print("any later erasure that did not include this backup is undone; repeat it with anel erase\n");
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
    Values given;
    if (!flags.retention_bytes.empty()) given["retention_bytes"] = flags.retention_bytes;
    const auto limits = with_values({}, {"flag", given});
    if (!limits) return fail("restore", limits.error());
    const auto mode = prepare_package_modes(flags.folder);
    keep_others_out_like(flags.backup);
    BadBlocks bad_blocks;
    ProgressLine progress{"restore"};
    auto report = restore({.backup = flags.backup,
                           .folder = flags.folder,
                           .accept_loss = flags.accept_loss,
                           .as_replica = flags.replica,
                           .retention_bytes = limits->retention.bytes,
                           .mode = mode,
                           .progress = progress.callback(),
                           .copied = [&] { static_cast<void>(chown_root_files(flags.folder)); }});
    progress.clear();
    if (!report) return fail("restore", report.error());
    std::erase_if(report->findings, std::not_fn(&VerifyFinding::is_fault));
    report->add_accepted_loss(flags.folder);
    if (flags.json) {
        print_json({{"last_round", report->last_round.value},
                    {"last_sequence", report->last_sequence.value},
                    {"first_sequence", report->first_sequence.value},
                    {"findings", json_of(report->findings)},
                    {"unerased", report->unerased.list()},
                    {"key_names", clients_in(flags.folder)}});
        return exit_success;
    }
    for (const auto& finding : report->findings) {
        if (finding.is_fault) std::print("{}: {}\n", flags.accept_loss ? "accepted" : "repaired", finding.text);
        else std::print("{}\n", finding.line());
    }
    print_reservations(*report, flags);
    std::print("restored and verified: {} of output, up to sequence {}. Start {} on {}\n",
               plural(report->output_bytes - report->removed_bytes, "byte"), report->last_sequence.value,
               flags.replica ? "the node with ANEL_LEDGER" : "the ring", flags.folder);
    if (flags.replica) return exit_success;
    if (report->is_of_replica)
        std::print("This is a standalone ring. To rejoin a ring on several machines, use --replica instead.\n");
    print_restored_keys(flags.folder);
    return exit_success;
}

}  // namespace

Command restore_command() {
    auto flags = std::make_shared<RestoreFlags>();
    Command command{"restore", "Restore a backup into a new data folder", [flags] { return run_restore(*flags); }};
    command.add("backup", &flags->backup, "A folder made by anel backup; it is never modified", "BACKUP").required =
        true;
    command.add("folder", &flags->folder, "A new or empty folder", "FOLDER").required = true;
    command.add("--accept-loss", &flags->accept_loss, "Restore the rest if parts of the backup are missing or damaged");
    command.add("--retention-bytes", &flags->retention_bytes,
                "Leave out the oldest files, so that the output and its index fit in this size, such as 20G", "BYTES");
    command.add("--replica", &flags->replica, "Restore one machine of a ring whose NATS stream has survived")
        .excludes = {"--accept-loss"};
    command.add("--json", &flags->json, "Print the report as JSON");
    command.footer =
        "Copies the backup, verifies all of it, and begins a new ledger that continues it. If the command fails, no "
        "node\n"
        "will start on FOLDER: fix the cause, and run it again.\n"
        "Exit codes: 0 success, 1 the backup is incomplete or cannot be copied, 2 usage error, BACKUP is not a backup, "
        "or\n"
        "FOLDER is not empty.\n\n"
        "Example:\n"
        "  anel restore /backups/anel shared_data";
    return command;
}

}  // namespace anel::command
