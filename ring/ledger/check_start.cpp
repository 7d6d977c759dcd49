#include "ring/ledger/check_start.hpp"

#include <algorithm>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/text/plural.hpp"
#include "ring/ledger/journal/checkpoint_file.hpp"

namespace anel {
namespace {

/// Checks that the output still contains the text that is known to be durable. Before the first checkpoint, that is
/// only the text that existed when the ledger was created.
Result<void> check_output(const Folders& folders, const LedgerIdentity& identity,
                          const std::optional<CheckpointMark>& mark, const OutputReader& output) {
    const std::string where = (folders.path / output_name).string();
    const std::uint64_t certain = mark ? mark->output_end : identity.adopted_bytes;
    auto size = ANEL_TRY(output.size());
    if (size < certain) {
        return modified_externally(
            std::format("{} was shortened to {}, but the ring wrote at least {}", where, plural(size, "byte"), certain),
            hints::repair(folders.path));
    }
    if (!mark || mark->tail_hash == 0) return {};
    if (const auto tail = ANEL_TRY(output.tail_hash(certain)); tail != 0 && tail != mark->tail_hash) {
        return modified_externally(std::format("{} was changed somewhere in the {} before byte {}", where,
                                               plural(std::min(certain, OutputReader::tail_bytes), "byte"), certain),
                                   hints::repair(folders.path));
    }
    return {};
}

/// An adoption blanks the text that the journal no longer has, so a backup must supply that text first.
Hint adopt_other_output(const Folders& folders) {
    auto hint = hints::adopt(folders.path, "if the original was moved, move it back; otherwise ");
    hint.text += " --from BACKUP (leave out --from if you have no backup)";
    return hint;
}

}  // namespace

const FileIdentity& output_of(const LedgerIdentity& identity, const OutputFile& file) {
    return file.number == 1 ? identity.output : file.identity;
}

Result<void> check_files(const DataFolder& folders, const LedgerFile& file, const OutputReader& output) {
    const std::string where = folders.path.string();
    if (!same_file(file.present(), file.identity().file)) {
        if (folders.kind() == FolderKind::replica) {
            return modified_externally(
                std::format("{}/.anel was copied or restored", where),
                std::format("a node with ANEL_LEDGER can use the folder if it is complete; otherwise {}",
                            hints::start_on_backup));
        }
        return modified_externally(
            std::format("{}/.anel was copied or restored (.anel/ledger is not the original file)", where),
            hints::adopt(folders.path, "to continue with it, "));
    }
    const bool rotated = ANEL_TRY(folders.data.has(rotated_name(output.newest().number))) ||
                         ANEL_TRY(folders.data.has(archive_name(output.newest().number)));
    if (!same_file(output.identity(), output_of(file.identity(), output.newest()))) {
        if (rotated) return manifest_is_cut(folders.path);
        return modified_externally(std::format("{}/output.txt was replaced by another file", where),
                                   folders.suited(adopt_other_output(folders)));
    }
    return {};
}

Result<void> check_not_from_backup(const Folders& folders, const Segment& newest) {
    if (!newest.is_partial_copy()) return {};
    return ledger_damaged(
        std::format(
            "{}/.anel/journal/{} comes from a backup, so it lacks any rounds that were written after that backup",
            folders.path.string(), newest.number().value),
        hints::salvage(folders.path, "move the original file back if you still have it, even if it is damaged. Then "));
}

Result<void> check_no_remains(const DataFolder& folders) {
    auto replaced = ANEL_TRY(folders.data.has(std::format("{}/ledger", unfinished_ledger)));
    if (replaced && !folders.anel.valid()) {
        return ledger_damaged(std::format("a repair of {} was interrupted", folders.path.string()),
                              hints::repair(folders.path));
    }
    for (const auto& [folder, name] : {std::pair{&folders.journal, "journal"}, {&folders.checkpoint, "checkpoint"}}) {
        if (!folder->valid() || ANEL_TRY(folder->numbers()).empty()) continue;
        // Another node may have created the ledger since we checked.
        if (!ANEL_TRY(LedgerFile::open(folders, true))) {
            return ledger_damaged(
                std::format("{}/.anel/ledger is missing, but .anel/{} exists", folders.path.string(), name),
                folders.suited(hints::put_back(folders.path)));
        }
    }
    return {};
}

std::unexpected<Error> ledger_is_missing(const DataFolder& folders) {
    const auto& folder = folders.path;
    // Detect a container that mounts output.txt alone. That works for `tail`, but we also need `.anel`.
    if (folders.data.is_mount(output_name)) {
        return unusable(
            std::format("{} is a separate mount, and a reader needs the ledger too", (folder / output_name).string()),
            std::format("mount the whole folder {} instead", folder.string()));
    }
    ANEL_TRY(check_no_remains(folders));
    const auto cause = std::format("there is no ledger in {}", folder.string());
    if (folder == ".") return unusable(cause, "specify the data folder");
    const bool has_text = folders.data.size_of(output_name) > 0 || !check_no_rotated_files(folders);
    return unusable(cause,
                    has_text ? hints::adopt(folder, "if its .anel was moved, move it back; otherwise ") : Hint{});
}

Result<void> check_inner_folders(DataFolder& folders) {
    // Another node may have created these folders, and then the ledger, since we last looked.
    if (!folders.journal.valid() || !folders.checkpoint.valid()) ANEL_TRY(folders.reload());
    for (const auto& [folder, name] : {std::pair{&folders.journal, "journal"}, {&folders.checkpoint, "checkpoint"}}) {
        if (!folder->valid()) {
            const auto path = folders.path / ledger_folder / name;
            return ledger_damaged(
                std::format("{} is missing", path.string()),
                std::format("run mkdir {} if the folder was empty and a copy tool skipped it. If it was not empty: {}",
                            path.string(), folders.suited(hints::put_back(folders.path)).text));
        }
    }
    return {};
}

Result<void> check_start(const DataFolder& folders, const LedgerFile& file, const std::optional<CheckpointMark>& mark,
                         const OutputReader& output) {
    ANEL_TRY(check_files(folders, file, output));
    return check_output(folders, file.identity(), mark, output);
}

bool is_rotated_name(const std::string& name) {
    const auto number = rotated_number(name);
    return number && (name == rotated_name(*number) || name == archive_name(*number));
}

Result<void> check_no_rotated_files(const Folders& folders) {
    auto names = ANEL_TRY(folders.data.names());
    for (const auto& name : names) {
        if (!is_rotated_name(name)) continue;
        return unusable(std::format("{} is a rotated file of an earlier ledger", (folders.path / name).string()),
                        std::format("if its .anel was moved, move it back. Otherwise, move all such files to another "
                                    "folder, or rebuild the ledger with anel repair --adopt {}",
                                    folders.path.string()));
    }
    return {};
}

std::unexpected<Error> output_is_missing(const DataFolder& folders) {
    auto hint = adopt_other_output(folders);
    hint.text +=
        std::format("; to start over, delete the hidden .anel folder too: anel reset {}", folders.path.string());
    return modified_externally(
        std::format("{} is missing, but its ledger still exists", (folders.path / output_name).string()),
        folders.suited(std::move(hint)));
}

}  // namespace anel
