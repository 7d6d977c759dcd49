#include "ring/ledger/output/removals.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <string>

#include "common/files/durable_file.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {
namespace {

constexpr const char* removals_folder = "removed";
constexpr const char* removals_path = ".anel/removed";

}  // namespace

Result<std::optional<std::uint64_t>> removed_up_to(int anel) {
    const auto folder = ANEL_TRY(open_existing(anel, removals_folder, O_RDONLY | O_DIRECTORY));
    if (!folder.valid()) return std::nullopt;
    const auto numbers = ANEL_TRY(list_numbers(folder.get(), removals_path));
    return numbers.empty() ? std::nullopt : std::optional{numbers.back()};
}

Result<void> record_removal(const Folders& folders, std::uint64_t number) {
    const auto folder = ANEL_TRY(make_folder(folders, folders.anel.get(), removals_folder));
    ANEL_TRY(open_or_make(folder.get(), std::to_string(number)));
    ANEL_TRY(fsync_folder(folder.get(), removals_path));
    const auto numbers = ANEL_TRY(list_numbers(folder.get(), removals_path));
    for (const auto older : numbers) {
        if (older < number) ANEL_TRY(remove_file(folder.get(), std::to_string(older), removals_path));
    }
    return {};
}

Result<void> begin_removals(const Folders& folders, const OutputReader& output) {
    if (ANEL_TRY(removed_up_to(folders.anel.get()))) return {};
    const auto begun = record_removal(folders, ANEL_TRY(output.oldest()).number - 1);
    return begun || begun.error().code != ErrorCode::disk_full ? begun : Result<void>{};
}

std::string missing_oldest_hint(const std::filesystem::path& folder) {
    return fmt::format("put it back, or run anel repair {0} --from BACKUP. To give it up, run anel prune {0}",
                       folder.string());
}

}  // namespace anel
