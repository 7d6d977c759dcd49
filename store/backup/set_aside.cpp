#include "store/backup/set_aside.hpp"

#include <algorithm>
#include <format>
#include <functional>

#include "common/files/data_folder/remove_tree.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/marker.hpp"
#include "store/backup/claim.hpp"
#include "store/read/copy_list.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

constexpr std::string_view set_aside_prefix = "earlier.";

// Two files in `.restoring` say how far a swap has come.
constexpr const char* aside_marker = ".aside";  ///< has the name of the subfolder
constexpr const char* moved_marker =
    ".moved";  ///< the earlier log is all there, so what is at the top is the restored one

std::string set_aside_name(std::uint64_t number) { return std::format("{}{}", set_aside_prefix, number); }

Result<std::uint64_t> highest_number(const Folder& folder) {
    std::uint64_t highest = 0;
    for (const auto& name : ANEL_TRY(folder.names())) highest = std::max(highest, set_aside_number(name).value_or(0));
    if (highest == UINT32_MAX)
        return unusable(folder.path_of(set_aside_name(highest)) + " leaves no higher number", "rename it");
    return highest;
}

/// Moves `.anel` last, and only once the rest is durably in place.
Result<void> move_entries(const Folder& from, const Folder& to,
                          const std::function<bool(const std::string&)>& is_moved) {
    const auto sync_both = [&] { return to.sync().and_then([&] { return from.sync(); }); };
    auto names = ANEL_TRY(from.names());
    std::erase_if(names, std::not_fn(is_moved));
    std::ranges::partition(names, [](const std::string& name) { return name != ledger_folder; });
    for (const auto& name : names) {
        if (name == ledger_folder) ANEL_TRY(sync_both());
        if (ANEL_TRY(to.has(name)))
            return unusable(to.path_of(name) + " is in the way", "move it elsewhere, and run this command again");
        ANEL_TRY(from.move(name, to));
    }
    return sync_both();
}

/// Returns a folder without `anel` if there is no ledger, or if that is too damaged to open.
Folders ledger_in(const Folder& folder) {
    Folders folders{folder.path(), folder, folder.open_folder(ledger_folder, O_NOFOLLOW).value_or(Folder{})};
    if (folders.anel.valid() && !folders.anel.find("ledger")) folders.anel = {};
    return folders;
}

}  // namespace

std::optional<std::uint64_t> set_aside_number(const std::string& name) {
    const auto number = name.starts_with(set_aside_prefix)
                            ? parse_number<std::uint32_t>(name.substr(set_aside_prefix.size()))
                            : std::nullopt;
    return number && name == set_aside_name(*number) ? number : std::nullopt;
}

std::vector<std::filesystem::path> set_aside_in(const std::filesystem::path& folder) {
    auto names = Folder::open_as_caller(folder).and_then(&Folder::names).value_or(std::vector<std::string>{});
    std::erase_if(names, std::not_fn(set_aside_number));
    std::ranges::sort(names, {}, set_aside_number);
    std::vector<std::filesystem::path> paths;
    for (const auto& name : names) paths.push_back(folder / name);
    return paths;
}

Result<Folder> make_subfolder(const Folder& folder, const std::string& name) {
    ANEL_TRY(folder.add_folder(name, folder.permissions_of(".") | S_IRWXU));
    ANEL_TRY(folder.sync());
    return folder.open_folder(name, O_NOFOLLOW);
}

Result<std::string> swap_in_restored(const DataFolder& folder) {
    const auto staged = ANEL_TRY(folder.data.open_folder(restoring_folder, O_NOFOLLOW));
    auto name = set_aside_name(ANEL_TRY(highest_number(folder.data)) + 1);
    ANEL_TRY(Marker(staged, aside_marker).put(name));
    ANEL_TRY(folder.begin_filling(Filler::replacement));
    const auto aside = ANEL_TRY(make_subfolder(folder.data, name));
    ANEL_TRY(move_entries(folder.data, aside, is_part_of_log));
    if (const auto earlier = ledger_in(aside); earlier.anel.valid()) {
        ANEL_TRY(write_source(earlier, folder.path));
        ANEL_TRY(mark_as_backup(earlier));
    }
    ANEL_TRY(Marker(staged, moved_marker).put());
    ANEL_TRY(move_entries(staged, folder.data, is_part_of_log));
    return name;
}

Result<void> undo_swap(const DataFolder& folder) {
    constexpr std::size_t name_bytes_max = 32;
    const auto staged = ANEL_TRY(folder.data.open_folder(restoring_folder, O_NOFOLLOW));
    const auto noted = ANEL_TRY(staged.open_file(aside_marker, O_RDONLY | O_NONBLOCK));
    const auto name = noted.valid() ? ANEL_TRY(noted.read_start(name_bytes_max)) : "";
    const auto aside = set_aside_number(name) ? ANEL_TRY(folder.data.open_folder(name, O_NOFOLLOW)) : Folder{};
    if (ANEL_TRY(Marker(staged, moved_marker).exists())) {
        ANEL_TRY(move_entries(folder.data, staged, is_part_of_log));
        ANEL_TRY(Marker(staged, moved_marker).remove());
    }
    if (aside.valid()) {
        const auto earlier = ledger_in(aside);
        for (const auto* added : {backup_contents_name, source_file_name})
            ANEL_TRY(Marker(earlier.anel, added).remove());
        ANEL_TRY(move_entries(aside, folder.data, is_part_of_log));
        static_cast<void>(folder.data.remove_empty_folder(name));
    }
    return folder.finish_filling();
}

Result<void> remove_restoring(const DataFolder& folder) {
    const auto staged = ANEL_TRY(folder.data.open_folder(restoring_folder, O_NOFOLLOW));
    if (!staged.valid()) return {};
    ANEL_TRY(clear_target({staged.path(), staged}));
    for (const auto& name : ANEL_TRY(staged.names())) ANEL_TRY(remove_tree(staged, name));
    ANEL_TRY(folder.data.remove_empty_folder(restoring_folder));
    return folder.data.sync();
}

Result<bool> is_half_set_aside(const Folder& backup) {
    const auto highest = ANEL_TRY(highest_number(backup));
    return highest != 0 && !ANEL_TRY(backup.has(std::format("{}/{}", set_aside_name(highest), ledger_folder)));
}

Result<std::string> set_backup_aside(const Folder& backup) {
    auto name = set_aside_name(ANEL_TRY(highest_number(backup)) + (ANEL_TRY(is_half_set_aside(backup)) ? 0 : 1));
    const auto aside = ANEL_TRY(make_subfolder(backup, name));
    ANEL_TRY(move_entries(backup, aside,
                          [](const std::string& entry) { return !is_placeholder(entry) && !set_aside_number(entry); }));
    return name;
}

}  // namespace anel
