// `anel migrate` moves a stopped ring to several machines.
#include "store/backup/migrate.hpp"

#include <memory>
#include <print>

#include "common/files/users/permissions.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

struct MigrateFlags {
    std::string folder;
    std::vector<std::string> targets;
};

int run_migrate(const MigrateFlags& flags) {
    keep_others_out_like(flags.folder);
    const auto copied =
        migrate(flags.folder, {flags.targets.begin(), flags.targets.end()}, ProgressLine{"migrate"}.callback());
    if (!copied) return fail("migrate", copied.error());
    if (copied->was_copied_before) {
        std::print("finished: an earlier run already made these copies\n");
    } else {
        std::print("copied and verified: {}, {}, {} of output\n", plural(copied->copy.last_round.value, "round"),
                   plural(copied->copy.last_sequence.value, "message"), plural(copied->copy.output_bytes, "byte"));
    }
    if (copied->is_adopted) {
        std::print("{} is a replica, so the copies start a new ledger that continues from it.\n", flags.folder);
    }
    std::print(
        "{} is now closed: nodes will refuse to start on it.\n"
        "Move each copy to its machine, and start its node there with ANEL_LEDGER. The node on {} creates the log, and "
        "the others wait for it.\n",
        flags.folder, flags.targets.front());
    return exit_success;
}

}  // namespace

Command migrate_command() {
    auto flags = std::make_shared<MigrateFlags>();
    Command command{"migrate", "Move a stopped ring from one folder to several machines",
                    [flags] { return run_migrate(*flags); }};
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

}  // namespace anel::command
