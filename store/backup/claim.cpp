#include "store/backup/claim.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <functional>

#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/key_announcement.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/backup/set_aside.hpp"
#include "store/repair/backup_commit.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

/// Whether an interrupted command has left this file behind.
bool is_leftover(const std::string& name) { return is_hidden_name(name) || name.starts_with(one_time_key_prefix); }

bool is_part_of_copy(const std::string& name) {
    return is_text_name(name) || waiting_file(name) || is_ledger_name(name) || name == moving_output ||
           is_leftover(name);
}

}  // namespace

bool is_ledger_name(const std::string& name) {
    return name == ledger_folder || name == unfinished_ledger || name == staging_folder || name == replaced_ledger ||
           (name.starts_with(old_ledger_prefix) && parse_number(name.substr(old_ledger_prefix.size())));
}

bool is_part_of_log(const std::string& name) {
    return (is_part_of_copy(name) && !is_leftover(name)) || name == discarded_folder || name == healed_name;
}

Result<void> create_target(const std::filesystem::path& path, mode_t mode) {
    if (find_file(path)) return {};
    auto created = Folder::create(path, mode);
    if (created) return {};
    return created.error().code == ErrorCode::sync_failed ? forward_error(created) : unusable(created.error().cause);
}

Result<File> claim_target(const DataFolder& target, Filler filler) {
    const auto path = target.path.string();
    const auto locked = ANEL_TRY(DataFolder::open(target.path, Intent::enter));
    ANEL_TRY(take_exclusive_folder_lock(locked.data, locked));
    auto names = ANEL_TRY(target.data.names());
    std::erase_if(names,
                  [](const auto& name) { return is_placeholder(name) || is_leftover(name) || set_aside_number(name); });
    // The ledger is copied first and deleted last. Output without a ledger is therefore the user's.
    const bool is_unfinished = ANEL_TRY(target.is_filled_by(filler));
    if (is_unfinished) std::erase_if(names, std::not_fn(is_part_of_copy));
    if (!names.empty() && !(is_unfinished && std::ranges::any_of(names, is_ledger_name))) {
        return unusable(
            std::format("{} is not empty (it has {}), and this command never overwrites files", path, names.front()),
            "move it aside, or specify a new folder");
    }
    ANEL_TRY(target.begin_filling(filler));
    auto marker = ANEL_TRY(target.lock_filling());
    ANEL_TRY(clear_target(target));
    return marker;
}

Result<void> clear_target(const Folders& target) {
    auto names = ANEL_TRY(target.data.names());
    std::erase_if(names, std::not_fn(is_part_of_copy));
    std::ranges::partition(names, std::not_fn(is_ledger_name));
    for (const auto& name : names) {
        // A power cut must not leave output without a ledger, which would look like the user's.
        if (is_ledger_name(name)) ANEL_TRY(target.data.sync());
        ANEL_TRY(remove_tree(target.data, name));
    }
    return names.empty() ? Result<void>{} : target.data.sync();
}

}  // namespace anel
