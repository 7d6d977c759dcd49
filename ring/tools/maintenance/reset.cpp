// `anel reset`: removes a ledger with all its output, so that the next node starts afresh.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <functional>

#include "ring/ledger/markers.hpp"
#include "ring/os/errors.hpp"
#include "ring/os/folder_lock.hpp"
#include "ring/os/privilege.hpp"
#include "ring/tools/cli/commands.hpp"

namespace anel::command {
namespace {

struct ResetFlags {
    std::string folder;  ///< empty: none was named
    bool yes = false;
};

/// The ledger comes last. So a reset that is interrupted leaves no folder on which a node would start.
Result<std::vector<std::string>> names_of_ring(const Folders& folders) {
    auto names = ANEL_TRY(list_names(folders.data.get(), "the data folder"));
    std::erase_if(names, std::not_fn(is_name_of_ring));
    std::ranges::sort(names, std::greater{});
    return names;
}

/// Removes a file, or a folder with all that is in it.
///
/// The owner of the data folder can give any entry a name of the ring. So where we have other rights than that user, we
/// empty only a folder that holds a ledger.
Result<void> remove_entry(const Folders& folders, const std::string& name) {
    const int data = folders.data.get();
    const auto path = (folders.path / name).string();
    const Descriptor folder{::openat(data, name.c_str(), O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC)};
    struct stat top{};
    const bool has_owners_rights =
        !refuses_links() || (::fstat(data, &top) == 0 && top.st_uid != 0 && top.st_uid == ::geteuid());
    if (folder.valid() && (has_owners_rights || ledger_owner(folder.get()))) {
        auto inner = ANEL_TRY(list_names(folder.get(), path));
        std::ranges::partition(
            inner, [](const auto& one) { return one != "ledger"; });  // a second reset still knows the folder
        for (const auto& one : inner) {
            std::error_code error;
            std::filesystem::remove_all(fmt::format("/proc/self/fd/{}/{}", folder.get(), one), error);
            if (error) return io_failure(fmt::format("remove {}/{}", path, one), error.value());
        }
    }
    if (::unlinkat(data, name.c_str(), folder.valid() ? AT_REMOVEDIR : 0) == 0 || errno == ENOENT) return {};
    if (errno != ENOTEMPTY) return io_failure("remove " + path, errno);
    return failure(ErrorCode::io_failed, fmt::format("{} is not empty, and holds no ledger", path),
                   "see what it is, and move or remove it yourself");
}

Result<int> reset(ResetFlags flags) {
    if (flags.folder.empty()) flags.folder = ANEL_TRY(default_folder_to_change());
    auto folders = ANEL_TRY(open_data_folder(flags.folder, std::nullopt));
    ANEL_TRY(take_folder_lock_alone(folders.data.get(), folders));
    if (open_inner_folders(folders).value_or(false) && ANEL_TRY(is_bound_to_log(folders))) {
        return unusable(
            fmt::format("{} belongs to a ring on several machines, whose servers have its ledger", flags.folder),
            "give all nodes empty folders, and a new name at the end of ANEL_LEDGER");
    }
    const auto names = ANEL_TRY(names_of_ring(folders));
    if (!names.empty() && !flags.yes) {
        return fail(
            "reset",
            fmt::format("nothing was removed. This would remove all messages in {}, with the ring's settings and "
                        "the keys of its clients: if that is what you want, add --yes",
                        flags.folder),
            exit_incomplete);
    }
    for (const auto& name : names) ANEL_TRY(remove_entry(folders, name));
    fmt::print("{} has no ledger now; the next node begins a new one\n", flags.folder);
    return exit_success;
}

}  // namespace

Command reset_command() {
    auto flags = std::make_shared<ResetFlags>();
    Command command{"reset", "Remove all messages and the ledger, to start afresh", [flags] {
                        const auto code = reset(*flags);
                        return code ? *code : fail("reset", code.error());
                    }};
    add_folder_argument(command, flags->folder);
    command.add("--yes", &flags->yes, "Remove them; without this it only says what it would do");
    command.footer =
        "Removes output.txt, the rotated files and the hidden folder .anel. Other files stay. All nodes must be "
        "stopped.\n"
        "A folder without a ledger must be named, because its output.txt may be another program's.\n"
        "Exit code: 0 removed, 1 it needs --yes, or a file cannot be removed, 2 usage, or a node is running.\n\n"
        "Examples:\n  anel reset --yes\n"
        "  docker compose run --rm --no-deps cluster_sync_1 anel reset --yes";
    return command;
}

}  // namespace anel::command
