#include "ring/ledger/opened_ledger.hpp"

#include <format>

#include "common/files/data_folder/errors.hpp"
#include "ring/ledger/check_start.hpp"

namespace anel {

bool has_text(const Folders& folders) {
    return folders.data.size_of(output_name) > 0 || !check_no_rotated_files(folders);
}

Result<OpenedLedger> open_to_read(const KnownLedger& ledger, MissingOutput missing) {
    const auto& [folder, known] = ledger;
    auto folders = ANEL_TRY(open_folder_to_read(folder));
    const bool inner = ANEL_TRY(open_inner_folders(folders));
    auto file = inner ? ANEL_TRY(LedgerFile::open(folders, false)) : std::nullopt;
    if (!file) {
        // Detect a container that mounts output.txt alone. That works for `tail`, but we also need `.anel`.
        if (folders.data.is_mount(output_name)) {
            return unusable(std::format("{} is a separate mount, and a reader needs the ledger too",
                                        (folder / output_name).string()),
                            std::format("mount the whole folder {} instead", folder.string()));
        }
        ANEL_TRY(check_no_remains(folders));
        if (ANEL_TRY(folders.data.has(mirror_state_name))) {
            return unusable(
                std::format("there is no ledger in {}, only the text that anel mirror has copied", folder.string()),
                "specify the data folder instead (with Compose: docker compose exec cluster_sync_1 anel ..., which "
                "needs no folder argument)");
        }
        const auto cause = std::format("there is no ledger in {}", folder.string());
        if (folder == ".") return unusable(cause, "specify the data folder");
        return unusable(cause, has_text(folders)
                                   ? hints::adopt(folder, "if its .anel was moved, move it back; otherwise ")
                                   : Hint{});
    }
    ANEL_TRY(check_inner_folders(folders));
    const auto boot = ANEL_TRY(this_boot());
    auto mark = ANEL_TRY(newest_mark(folders, file->identity().id));
    auto output = ANEL_TRY(OutputReader::open(folders, known));
    if (!output && missing == MissingOutput::refuse) return output_is_missing(folders);
    if (!output) output = ANEL_TRY(OutputReader::open_without_newest(folders));
    return OpenedLedger{std::move(folders), std::move(*file), std::move(mark), std::move(*output), boot};
}

}  // namespace anel
