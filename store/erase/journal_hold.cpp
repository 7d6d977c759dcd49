#include "store/erase/journal_hold.hpp"

#include <algorithm>
#include <cerrno>
#include <chrono>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/retry.hpp"
#include "ring/ledger/output/manifest_file.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/retention/removed_files.hpp"

namespace anel {
namespace {

constexpr const char* spares_name = "spare";
constexpr const char* last_blocks_name = "tail";

/// Deletes the temporary files of processes that have died. Returns the path of one that is in use, if any.
Result<std::string> sweep_temporary(const Folder& folder) {
    for (const auto& name : ANEL_TRY(folder.names())) {
        if (!is_hidden_name(name)) continue;
        remove_abandoned(folder, name.substr(1, name.find('.', 1) - 1));
        if (ANEL_TRY(folder.has(name))) return folder.path_of(name);
    }
    return "";
}

}  // namespace

Result<JournalHold> JournalHold::take(const Folders& folders) {
    JournalHold hold{folders};
    // A file moves between the two folders, so list them until nothing is new.
    const auto open_all = [&]() -> Result<void> {
        const auto before = hold.held_.size();
        for (const auto& folder : {ANEL_TRY(folders.anel.open_folder(spares_name, O_NOFOLLOW)), folders.journal}) {
            for (const auto& name : ANEL_TRY(folder.names())) {
                const auto file = folder.open_file(name, O_RDWR | O_NONBLOCK | O_NOFOLLOW);
                // A node has a lease on a spare for a moment.
                if (!file && file.error().error_number == EWOULDBLOCK) {
                    env().sleep(std::chrono::milliseconds{10});
                    return try_again(file.error().cause);
                }
                if (ANEL_TRY(Result<File>{file}).valid()) hold.held_.try_emplace(ANEL_TRY(file->status()).inode, *file);
            }
        }
        return hold.held_.size() == before ? Result<void>{} : try_again("the journal has changed");
    };
    ANEL_TRY(retry_on_race(open_all));
    return hold;
}

Result<std::vector<std::string>> JournalHold::held_in(const Folder& folder) const {
    auto names = ANEL_TRY(folder.names());
    std::erase_if(names, [&](const std::string& name) {
        const auto status = folder.find(name);
        return !status || !held_.contains(status->inode);
    });
    return names;
}

Result<bool> JournalHold::release_if_blank() {
    auto ledger = ANEL_TRY(open_to_read(folders_.path));
    const auto snapshot = ANEL_TRY(LedgerSnapshot::take(std::move(ledger)));
    bool is_blank = ANEL_TRY(snapshot.end()).output_end == snapshot.journal_begin().output_end &&
                    snapshot.output().size() == snapshot.output().newest().base;
    std::vector<std::uint64_t> inodes;
    for (const auto& segment : ANEL_TRY(journal_files(snapshot))) {
        is_blank = is_blank && !segment.is_reused;
        inodes.push_back(ANEL_TRY(segment.file.status()).inode);
    }
    // An obsolete segment stays until a node trims it.
    if (!is_blank || ANEL_TRY(held_in(folders_.journal)).size() > inodes.size()) return false;
    for (const auto inode : inodes) held_.erase(inode);
    return true;
}

Result<bool> JournalHold::has_newest_segment() const {
    const auto numbers = ANEL_TRY(folders_.journal.numbers());
    const auto newest = numbers.empty() ? std::nullopt : folders_.journal.find(std::to_string(numbers.back()));
    return newest && held_.contains(newest->inode);
}

Result<void> JournalHold::remove_spares() const {
    const auto spares = ANEL_TRY(folders_.anel.open_folder(spares_name, O_NOFOLLOW));
    for (const auto& name : ANEL_TRY(held_in(spares))) ANEL_TRY(spares.remove(name));
    return spares.valid() ? spares.sync() : Result<void>{};
}

/// The checkpoint needs no copy of a block of a rotated file.
Result<std::string> JournalHold::remove_last_blocks() const {
    const auto blocks = ANEL_TRY(folders_.anel.open_folder(last_blocks_name, O_NOFOLLOW));
    if (!blocks.valid()) return "";
    auto in_use = ANEL_TRY(sweep_temporary(blocks));
    const std::uint64_t rotated_end = ANEL_TRY(read_manifest(folders_.anel)).back().base;
    for (const auto end : ANEL_TRY(blocks.numbers())) {
        if (end <= rotated_end) ANEL_TRY(blocks.remove(std::to_string(end)));
    }
    ANEL_TRY(blocks.sync());
    return in_use;
}

Result<std::string> JournalHold::release() {
    ANEL_TRY(sweep_temporary(folders_.journal));
    // A node that took a spare before the hold may still move it into the journal, so look again after each step.
    for (int pass = 0; pass < 2; ++pass) {
        if (const auto names = ANEL_TRY(held_in(folders_.journal)); !names.empty())
            return folders_.journal.path_of(names.front());
        ANEL_TRY(remove_spares());
    }
    ANEL_TRY(folders_.checkpoint.sync());
    ANEL_TRY(folders_.journal.sync());
    auto in_use = ANEL_TRY(remove_last_blocks());
    for (auto& [inode, file] : std::exchange(held_, {})) free_gently(std::move(file));
    return in_use;
}

void free_gently(File file) {
    const auto pause = [] {
        env().sleep(std::chrono::milliseconds{2});
        return true;
    };
    bool waits = false;
    free_in_steps(std::move(file), pause, waits);
}

}  // namespace anel
