#include "store/backup/restore_limit.hpp"

#include <algorithm>
#include <format>
#include <iterator>

#include "ring/ledger/output/manifest_file.hpp"
#include "store/read/reader_names.hpp"

namespace anel {
namespace {

constexpr std::uint64_t kibibyte = 1024;

/// Rounds up to whole blocks, as retention does.
std::uint64_t space_of(const Folder& folder, const std::string& name) {
    constexpr std::uint64_t block_bytes = 4096;
    return (folder.size_of(name) + block_bytes - 1) / block_bytes * block_bytes;
}

std::uint64_t space_of_all(const Folder& folder) {
    std::uint64_t bytes = 0;
    for (const auto& name : folder.names().value_or(std::vector<std::string>{})) bytes += space_of(folder, name);
    return bytes;
}

std::string limit_option(std::uint64_t bytes) {
    return std::format("--retention-bytes {}K", (std::max(bytes, limit_bytes_min) + kibibyte - 1) / kibibyte);
}

}  // namespace

std::uint64_t TextSizes::after(std::uint64_t file) const {
    std::uint64_t total = newest;
    for (const auto& [number, bytes] : rotated) total += number > file ? bytes : 0;
    return total;
}

std::uint64_t TextSizes::count_up_to(std::uint64_t file) const {
    return static_cast<std::uint64_t>(std::distance(rotated.begin(), rotated.upper_bound(file)));
}

std::uint64_t TextSizes::last_left_out(std::uint64_t limit) const {
    std::uint64_t total = newest;
    for (auto file = rotated.rbegin(); file != rotated.rend(); ++file) {
        total += file->second;
        if (total > limit) return file->first;
    }
    return 0;
}

Result<TextSizes> measure_text(const Folders& backup) {
    const auto& data = backup.data;
    TextSizes sizes;
    const auto names = ANEL_TRY(data.names());
    for (const auto& name : names) {
        if (const auto number = rotated_number(name)) sizes.rotated[*number] += space_of(data, name);
    }
    for (auto& [number, bytes] : sizes.rotated) bytes += space_of(data, index_name(number));
    const auto newest = sizes.rotated.empty() ? 1 : sizes.rotated.rbegin()->first + 1;
    sizes.newest = space_of(data, output_name) + space_of(data, index_name(newest));
    return sizes;
}

Result<void> check_all_read(const Folders& backup, const TextSizes& sizes, std::uint64_t left_out) {
    const auto readers = ANEL_TRY(list_readers(backup));
    const auto slowest = std::ranges::min_element(readers, {}, &ReaderName::committed_to);
    if (slowest == readers.end()) return {};
    const auto manifest = ANEL_TRY(read_manifest(backup.anel));
    const auto needed = manifest.with_sequence(slowest->committed_to.next()).number;
    if (needed > left_out) return {};
    return failure(ErrorCode::bad_configuration,
                   std::format("the reader {} has not read {} yet, and this size limit would skip that file",
                               slowest->name, rotated_name(std::max(needed, sizes.rotated.begin()->first))),
                   std::format("specify {}, or add --accept-loss", limit_option(sizes.after(needed - 1))));
}

Error does_not_fit(const Folders& backup, const TextSizes& sizes, const Folders& folder, const Error& error) {
    const std::uint64_t available = folder.data.volume().value_or(VolumeStatus{}).free_bytes;
    const auto ledger_bytes = space_of_all(backup.journal) + space_of_all(backup.checkpoint);
    const auto usable_bytes = available - std::min(available, ledger_bytes);
    // Take half, because the index exists twice during the restore, and the ring needs space for new messages.
    const bool helps = usable_bytes > sizes.newest && sizes.last_left_out(usable_bytes / 2) != 0;
    return {error.code, std::format("the backup does not fit in {}: {}", folder.path.string(), error.cause),
            helps ? "leave out the oldest files with " + limit_option(usable_bytes / 2)
                  : "free some space, or use a larger disk"};
}

}  // namespace anel
