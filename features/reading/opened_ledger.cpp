#include "features/reading/opened_ledger.hpp"

#include <fmt/format.h>

#include "common/files/errors.hpp"
#include "ring/ledger/check_start.hpp"

namespace anel {

Result<OpenedLedger> open_to_read(const std::filesystem::path& folder) {
    auto folders = ANEL_TRY(open_folder_to_read(folder));
    const bool inner = ANEL_TRY(open_inner_folders(folders));
    auto file = inner ? ANEL_TRY(LedgerFile::open(folders, false)) : std::nullopt;
    if (!file) {
        // Detect a container that mounts output.txt alone. That works for `tail`, but we also need `.anel`.
        if (is_mount(folders.data.get(), output_name)) {
            return unusable(fmt::format("{} is a separate mount, and a reader needs the ledger too",
                                        (folder / output_name).string()),
                            fmt::format("mount the whole folder {} instead", folder.string()));
        }
        ANEL_TRY(check_no_remains(folders));
        if (ANEL_TRY(is_named(folders.data.get(), mirror_state_name))) {
            return unusable(
                fmt::format("there is no ledger in {}, only the text that anel mirror has copied", folder.string()),
                "specify the data folder instead (with Compose: docker compose exec cluster_sync_1 anel ..., which "
                "needs no folder argument)");
        }
        const auto cause = fmt::format("there is no ledger in {}", folder.string());
        if (folder == ".") return unusable(cause, "specify the data folder");
        const bool has_text = status_at(folders.data.get(), output_name).value_or(FileStatus{}).bytes > 0;
        return unusable(cause,
                        has_text ? hints::adopt(folder, "if its .anel was moved, move it back; otherwise ") : Hint{});
    }
    ANEL_TRY(check_inner_folders(folders));
    const auto boot = ANEL_TRY(this_boot());
    auto mark = ANEL_TRY(newest_mark(folders, file->identity().id));
    auto output = ANEL_TRY(OutputReader::open(folders));
    if (!output) return output_is_missing(folders);
    return OpenedLedger{std::move(folders), std::move(*file), std::move(mark), std::move(*output), boot};
}

}  // namespace anel
