#include "ring/ledger/output/removals.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <cerrno>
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
    const auto name = std::to_string(number);
    for (bool is_recorded = false; !is_recorded;) {
        const auto numbers = ANEL_TRY(list_numbers(folder.get(), removals_path));
        if (numbers.empty()) ANEL_TRY(open_or_make(folder.get(), name));
        is_recorded = numbers.empty() || numbers.back() >= number ||
                      sys::rename(folder.get(), std::to_string(numbers.back()).c_str(), name.c_str()) == 0;
        // The name is gone if another process has just advanced the record.
        if (!is_recorded && errno != ENOENT) return io_failure(fmt::format("write {}", removals_path), errno);
    }
    return fsync_folder(folder.get(), removals_path);
}

Result<void> begin_removals(const Folders& folders, const OutputReader& output) {
    if (ANEL_TRY(removed_up_to(folders.anel.get()))) return {};
    const auto begun = record_removal(folders, ANEL_TRY(output.oldest()).number - 1);
    return begun || begun.error().code != ErrorCode::disk_full ? begun : Result<void>{};
}

std::string missing_oldest_hint(const std::filesystem::path& folder) {
    return fmt::format("put it back, or run anel repair {0} --from BACKUP; to give it up, run anel prune {0}",
                       folder.string());
}

}  // namespace anel
