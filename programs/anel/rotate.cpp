// `anel rotate`: rotates output.txt immediately.
#include <memory>

#include "common/files/users/privilege.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/rotation.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

/// Fails at once if no node can run on the folder. A user with a key needs no access to it.
Result<void> check_folder(const RotateOptions& options) {
    if (options.folder.empty() && !options.nodes.empty()) return {};
    const auto path = ANEL_TRY(folder_to_change("rotate", options.folder));
    if (options.folder.empty() && !has_default_ring()) return {};  // the demo's ports will be tried
    const auto folder = DataFolder::open(path, Intent::enter);
    leave_data_folder();
    return folder && folder->kind() != FolderKind::empty ? folder->allows(Intent::configure) : Result<void>{};
}

}  // namespace

Command rotate_command() {
    auto options = std::make_shared<RotateOptions>();
    Command command{"rotate", "Rotate output.txt now", [options] {
                        catch_signals();
                        const auto done =
                            check_folder(*options).and_then([&] { return rotate_now(*options, "rotate"); });
                        return done ? exit_success : fail("rotate", done.error());
                    }};
    add_folder_argument(command, options->folder);
    add_nodes_option(command, options->nodes);
    add_key_option(command, options->key_file);
    add_timeout_option(command, options->timeout_s, "Give up after waiting this long for the ring");
    command.footer =
        "Moves all messages acked so far into a rotated file, such as output.000001.txt. An empty output.txt is\n"
        "not rotated. If the ring requires keys, you need write access to its data folder, or the key from:\n"
        "anel key new rotate\n\n"
        "Exit codes: 0 success, 1 refused or timed out (safe to retry), 2 usage error.\n\n"
        "Example:\n"
        "  anel rotate && anel export shared_data rows";
    return command;
}

}  // namespace anel::command
