#include "programs/anel/support/files_of_root.hpp"

#include <unistd.h>

#include "common/files/data_folder/folder_version.hpp"
#include "common/files/users/privilege.hpp"
#include "programs/anel/support/this_machine.hpp"

namespace anel::command {
namespace {

std::optional<RingFiles> ring_files_in(const std::filesystem::path& folder) {
    const auto folders = DataFolder::open(folder, Intent::enter);
    if (!folders || (!check_folder_version(*folders) && !old_format_of(*folders))) return std::nullopt;
    return RingFiles{
        .data = folders->data,
        .is_of_ring = [](std::string_view name) { return is_name_of_ring(name) || DataFolder::marks_filling(name); },
        .heir = [folder] { return package_nodes_of(folder).empty() ? nullptr : "anel"; }};
}

}  // namespace

FilesOfRoot count_root_files(const std::filesystem::path& folder) {
    const auto ring = ring_files_in(folder);
    return ring ? count_root_files(*ring) : FilesOfRoot{};
}

std::size_t chown_root_files(const std::filesystem::path& folder) {
    if (::geteuid() != 0) return 0;
    const auto ring = ring_files_in(folder);
    const auto count = ring ? chown_root_files(*ring) : 0;
    leave_data_folder();  // the folder may have a new owner
    return count;
}

}  // namespace anel::command
