// `anel reset`: removes a ledger with all its output, so that the next node starts afresh.
#include <algorithm>
#include <format>
#include <functional>
#include <memory>
#include <print>

#include "common/files/data_folder/remove_tree.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/backup/set_aside.hpp"
#include "store/read/folder_reader.hpp"

namespace anel::command {
namespace {

struct ResetFlags {
    std::string folder;  ///< empty if not specified
    bool yes = false;
};

/// Returns the files to delete. The ledger folder comes last, so that if the reset is interrupted, nodes detect the
/// missing output and refuse to start.
Result<std::vector<std::string>> names_of_ring(const Folders& folders) {
    auto names = ANEL_TRY(folders.data.names());
    std::erase_if(names, std::not_fn(is_name_of_ring));
    std::ranges::sort(names, std::greater{});
    return names;
}

/// Whether the folder is readable and contains no messages. This can be true of a new replica that cannot catch up,
/// because the NATS servers no longer have the first round.
bool has_no_message(const std::string& folder) {
    FolderReader reader{folder};
    return reader.refresh() && reader.end() == Sequence{};
}

/// Returns the only folder that need not be named. ANEL_DATA and the package's folder may hold a log to keep.
Result<std::string> folder_of_demo() {
    const std::string demo = "shared_data";
    if (std::error_code error; !std::filesystem::is_directory(demo, error))
        return failure(ErrorCode::bad_configuration, "there is no demo in ./shared_data, so nothing was changed",
                       "to delete any other log, specify its folder: anel reset --yes FOLDER");
    if (const auto only = folder_to_change(nullptr, {}); !only)
        return failure(only.error().code, only.error().cause, "specify the folder: anel reset --yes FOLDER");
    return check_is_of_ring(demo).transform([&] { return demo; });
}

Result<int> reset(ResetFlags flags) {
    if (flags.folder.empty()) flags.folder = ANEL_TRY(folder_of_demo());
    const auto folders = ANEL_TRY(DataFolder::open(flags.folder, Intent::reset));
    if (folders.kind() == FolderKind::replica && !has_no_message(flags.folder)) return folders.refusal(Intent::reset);
    const auto filling = ANEL_TRY(folders.lock_filling());
    const auto names = ANEL_TRY(names_of_ring(folders));
    if ((!names.empty() || filling.valid()) && !flags.yes) {
        return fail("reset",
                    std::format("nothing was removed. This would delete all messages in {}, the ring's settings and "
                                "its client keys. To confirm, add --yes",
                                flags.folder),
                    exit_incomplete);
    }
    Result<void> kept;  // a failure to delete a non-empty folder, reported at the end
    for (const auto& name : names) {
        const auto removed = remove_tree(folders.data, name);
        if (!removed && removed.error().error_number == ENOTEMPTY) kept = removed;
        else ANEL_TRY(removed);
    }
    ANEL_TRY(kept);
    ANEL_TRY(remove_restoring(folders));
    ANEL_TRY(folders.finish_filling());
    for (const auto& path : set_aside_in(flags.folder))
        std::print("Kept {}, which has the log from before a restore.\n", printable(path.string()));
    std::print("Reset {}. The next node to start will create a new ledger.\n", flags.folder);
    return exit_success;
}

}  // namespace

Command reset_command() {
    auto flags = std::make_shared<ResetFlags>();
    Command command{"reset", "Delete all messages and the ledger", [flags] {
                        const auto code = reset(*flags);
                        return code ? *code : fail("reset", code.error());
                    }};
    command.add("folder", &flags->folder, "The data folder (default: the demo's ./shared_data, never ANEL_DATA)",
                "FOLDER");
    command.add("--yes", &flags->yes, "Confirm the deletion; without it, nothing is changed");
    command.footer =
        "Deletes output.txt, the rotated files and Anel's hidden files, including the keys and the copies in\n"
        ".anel.discarded and .anel.old-N. Other files are kept. Stop all nodes first.\n"
        "A folder without a ledger must be named explicitly, since its output.txt may belong to another program.\n"
        "Exit codes: 0 success, 1 --yes is missing, or a file cannot be deleted, 2 usage error, or a node is "
        "running.\n\n"
        "Examples:\n"
        "  anel reset --yes\n"
        "  docker compose run --rm --no-deps cluster_sync_1 anel reset --yes /ring/shared_data";
    return command;
}

}  // namespace anel::command
