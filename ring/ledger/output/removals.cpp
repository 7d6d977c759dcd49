#include "ring/ledger/output/removals.hpp"

#include <fcntl.h>

#include <cerrno>
#include <format>
#include <string>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/retry.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

Result<std::optional<std::uint64_t>> removed_up_to(const Folder& anel) {
    const auto folder = ANEL_TRY(anel.open_folder(removals_folder));

    const auto numbers = ANEL_TRY(folder.numbers());
    return numbers.empty() ? std::nullopt : std::optional{numbers.back()};
}

Result<void> record_removal(const Folders& folders, std::uint64_t number) {
    const auto folder = ANEL_TRY(make_folder(folders, folders.anel, removals_folder));
    const auto name = std::to_string(number);
    const auto record = [&]() -> Result<void> {
        const auto numbers = ANEL_TRY(folder.numbers());
        if (numbers.empty()) ANEL_TRY(folder.open_or_create(name));
        if (numbers.empty() || numbers.back() >= number) return {};
        auto renamed = folder.rename(std::to_string(numbers.back()), name);
        // The name is gone if another process has just advanced the record.
        return renamed || renamed.error().error_number != ENOENT ? renamed : try_again(renamed.error().cause);
    };
    ANEL_TRY(retry_on_race(record));
    return folder.sync();
}

Result<void> begin_removals(const Folders& folders, const OutputReader& output) {
    if (ANEL_TRY(removed_up_to(folders.anel))) return {};
    const auto begun = record_removal(folders, ANEL_TRY(output.oldest()).number - 1);
    return begun || begun.error().code != ErrorCode::disk_full ? begun : Result<void>{};
}

std::string missing_oldest_hint(const std::filesystem::path& folder) {
    return std::format("put it back, or run anel repair {0} --from BACKUP; to give it up, run anel prune {0}",
                       folder.string());
}

}  // namespace anel
