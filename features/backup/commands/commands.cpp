#include "features/backup/commands/commands.hpp"

#include <memory>

namespace anel::command {

Command backup_command(const Run<BackupFlags>& run) {
    auto flags = std::make_shared<BackupFlags>();
    Command command{"backup", "Back up a ledger, even while the ring is running", [flags, run] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder", "FOLDER").required = true;
    command.add("target", &flags->target, "A new or empty folder, or an existing backup with --update", "TARGET")
        .required = true;
    command.add("--update", &flags->update, "Incremental backup: copy and verify only what TARGET lacks");
    command.add("--verify", &flags->verify, "Also verify the existing files in TARGET, and replace damaged files")
        .needs = {"--update"};
    command.add("--json", &flags->json, "Print the report as JSON");
    command.footer =
        "The backup contains every message acked before the command started, and is verified after copying.\n"
        "A backup of a replica may be behind if its node is not up to date; the command then prints a warning.\n"
        "An interrupted update still leaves a restorable backup. Files that retention deletes stay in the backup.\n"
        "Exit codes: 0 success, 1 the backup is incomplete or the update failed, 2 usage error, no ledger, or TARGET\n"
        "is not empty (with --update: is in use, or is not a backup of this ledger and history).\n\n"
        "Examples:\n"
        "  anel backup --update shared_data /backups/anel    # every few minutes\n"
        "  anel backup shared_data /backups/monday";
    return command;
}

Command migrate_command(const Run<MigrateFlags>& run) {
    auto flags = std::make_shared<MigrateFlags>();
    Command command{"migrate", "Move a stopped ring from one folder to several machines",
                    [flags, run] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder", "FOLDER").required = true;
    command.add("targets", &flags->targets, "A new or empty folder for each machine", "TARGET").required = true;
    command.footer =
        "Stop all nodes first, so that each copy has every acked message. Sequences, sessions and keys are preserved.\n"
        "FOLDER is closed afterwards; anel repair --adopt reopens it. The node on the first TARGET creates the log.\n"
        "If the command fails, run it again.\n"
        "Exit codes: 0 success, 1 a copy is incomplete, 2 usage error, a node is running, FOLDER is closed, or a "
        "TARGET\n"
        "is not empty.\n\n"
        "Example:\n"
        "  anel migrate shared_data for-a for-b for-c";
    return command;
}

Command restore_command(const Run<RestoreFlags>& run) {
    auto flags = std::make_shared<RestoreFlags>();
    Command command{"restore", "Restore a backup into a new data folder", [flags, run] { return run(*flags); }};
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
