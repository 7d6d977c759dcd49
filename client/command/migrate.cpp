// `anel migrate`: makes the folders for a ring on several machines from the one folder that it had so far.
#include <fmt/format.h>

#include "client/command/commands.hpp"
#include "ring/inspect/backup.hpp"

namespace anel::command {
namespace {

constexpr int exit_not_whole = 1;

struct MigrateFlags {
    std::string folder;
    std::vector<std::string> targets;
};

int run(const MigrateFlags& flags) {
    const auto copied = migrate(flags.folder, {flags.targets.begin(), flags.targets.end()});
    if (!copied) {
        const auto code = copied.error().code;
        const bool usage = code == ErrorCode::bad_configuration || code == ErrorCode::folder_unusable;
        return fail("migrate", copied.error().text, usage ? exit_usage : exit_not_whole);
    }
    fmt::print(
        "copied and read back: {} rounds, {} messages, {} bytes of output\n"
        "Give each machine a copy, and start its node there with ANEL_LEDGER. Do not start a node on {} any more.\n",
        copied->last_round.value, copied->last_sequence.value, copied->output_bytes, flags.folder);
    return exit_success;
}

}  // namespace

void add_migrate(CommandLine& app) {
    auto flags = std::make_shared<MigrateFlags>();
    auto& command = app.add("migrate", "Move a stopped ring from one folder to several machines");
    command.option("folder", &flags->folder, "The data folder").value("FOLDER").required();
    command.option("targets", &flags->targets, "An empty or new folder for each machine").value("TARGET").required();
    command.footer(
        "No node may run, so every copy has all that was ever acked. Sequences, sessions and keys go on.\n"
        "Exit code: 0 copied, 1 it could not be copied whole, 2 usage: a node runs, or a TARGET is not empty.\n\n"
        "Example:\n  anel migrate shared_data for-a for-b for-c");
    command.runs([flags] { return run(*flags); });
}

}  // namespace anel::command
