// `anel backup`: copies a whole ledger. The ring may keep running.
// `anel migrate`: makes such copies of a ring that has stopped, one for each machine that it moves to.
#include <fmt/format.h>

#include "ring/services/inspect/backup.hpp"
#include "ring/services/inspect/migrate.hpp"
#include "ring/tools/cli/commands.hpp"
#include "ring/tools/cli/moved_folder.hpp"
#include "ring/tools/cli/progress_line.hpp"
#include "ring/tools/cli/report_json.hpp"

namespace anel::command {
namespace {

struct BackupFlags {
    std::string folder;
    std::string target;
    bool json = false;
};

void print_report(const BackupReport& report, const BackupFlags& flags) {
    if (flags.json) {
        print_json({{"complete", report.sound()},
                    {"last_round", report.last_round.value},
                    {"last_sequence", report.last_sequence.value},
                    {"output_bytes", report.output_bytes},
                    {"segments", report.segments},
                    {"checkpoint", json_of(report.checkpoint)},
                    {"findings", json_of(report.check.findings)}});
        return;
    }
    fmt::print("copied: {} rounds, {} messages, {} bytes of output, {} segments of the journal\n",
               report.last_round.value, report.last_sequence.value, report.output_bytes, report.segments);
    if (report.sound()) {
        const auto* state = report.check.has(FindingKind::file_missing) ? "has all that is left" : "is whole";
        if (was_moved(flags.folder)) return fmt::print("read back: the copy {}\n", state);
        const auto* use =
            report.is_of_replica ? "A node with ANEL_LEDGER starts on it as it is. For a ring of its own" : "To use it";
        fmt::print("read back: the copy {}. {}: anel repair --adopt {}, then start the ring on it\n", state, use,
                   flags.target);
    }
}

int run(const BackupFlags& flags) {
    const auto report = backup(flags.folder, flags.target, ProgressLine{"backup"}.callback());
    if (!report) return fail("backup", report.error());
    print_report(*report, flags);
    warn_if_moved("backup", flags.folder);
    if (const auto* gap = report->check.find(FindingKind::file_missing)) {
        fmt::print(stderr, "anel backup: in the copy as in the original, {}\n", gap->line());
    }
    if (!report->sound()) return fail("backup", unsound_copy_of(flags.folder).value());
    return exit_success;
}

struct MigrateFlags {
    std::string folder;
    std::vector<std::string> targets;
};

int run(const MigrateFlags& flags) {
    const auto copied =
        migrate(flags.folder, {flags.targets.begin(), flags.targets.end()}, ProgressLine{"migrate"}.callback());
    if (!copied) return fail("migrate", copied.error());
    if (copied->was_copied_before) {
        fmt::print("finished: an earlier run had made these copies\n");
    } else {
        fmt::print("copied and read back: {} rounds, {} messages, {} bytes of output\n", copied->copy.last_round.value,
                   copied->copy.last_sequence.value, copied->copy.output_bytes);
    }
    if (copied->is_adopted) {
        fmt::print("{} is one of several copies of its ledger, so a new ledger continues it in these.\n", flags.folder);
    }
    fmt::print(
        "{} is closed: no node starts on it any more.\n"
        "Move each copy to its machine, and start its node there with ANEL_LEDGER. The node on {} begins the log, and "
        "the others wait for it.\n",
        flags.folder, flags.targets.front());
    return exit_success;
}

}  // namespace

Command backup_command() {
    auto flags = std::make_shared<BackupFlags>();
    Command command{"backup", "Copy a whole ledger, even while the ring runs", [flags] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder", "FOLDER").required = true;
    command.add("target", &flags->target, "An empty or new folder", "TARGET").required = true;
    command.add("--json", &flags->json, "Print the report as JSON");
    command.footer =
        "The copy has everything that was decided when the command began. It is read back and checked.\n"
        "Exit code: 0 copied, 1 the copy is incomplete, 2 usage: there is no ledger, or TARGET is not empty.\n\n"
        "Example:\n  anel backup shared_data /backups/monday\n"
        "  anel repair --adopt /backups/monday    # makes the copy a ledger of its own; then start a ring on it";
    return command;
}

Command migrate_command() {
    auto flags = std::make_shared<MigrateFlags>();
    Command command{"migrate", "Move a stopped ring from one folder to several machines",
                    [flags] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder", "FOLDER").required = true;
    command.add("targets", &flags->targets, "An empty or new folder for each machine", "TARGET").required = true;
    command.footer =
        "All nodes must be stopped, so that each copy has every acked message. Sequences, sessions and keys are kept.\n"
        "FOLDER is closed at the end; anel repair --adopt opens it again. The node on the first TARGET begins the "
        "log.\n"
        "After a failure, run the same command again.\n"
        "Exit code: 0 moved, 1 a copy is incomplete, 2 usage: a node is running, FOLDER is closed, or a TARGET is not\n"
        "empty.\n\n"
        "Example:\n  anel migrate shared_data for-a for-b for-c";
    return command;
}

}  // namespace anel::command
