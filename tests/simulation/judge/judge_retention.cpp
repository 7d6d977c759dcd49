// Checks that retention deletes only files that exceed the folder's limits. Ages are measured by the simulation's
// clock.
#include <format>
#include <set>

#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

std::map<std::uint64_t, Judge::FileSizes> Judge::sizes_up_to(std::uint64_t hash) const {
    std::map<std::uint64_t, FileSizes> sizes;
    for (auto at = all_rounds_.find(hash); at != all_rounds_.end();) {
        const auto& round = at->second;
        at = all_rounds_.find(round.previous_hash);
        const auto end_before = at == all_rounds_.end() ? 0 : at->second.offset + at->second.record.text.size();
        const auto blanks = round.offset - end_before;  // padding may belong to either adjacent file
        sizes[round.file - 1].text += blanks;
        sizes[round.file].text += blanks + round.record.text.size();
        sizes[round.file].index += 56;
    }
    return sizes;
}

void Judge::check_pruned(std::uint64_t file, StoredLimits limits, const std::map<std::uint64_t, FileSizes>& sizes) {
    // Retention may have measured a file before it was compressed. A replica may also lack rounds, or have rounds that
    // the log has lost. Each file is therefore counted at the largest size that it had in any history.
    auto largest = sizes;
    std::set<std::uint64_t> continued;
    for (const auto& [hash, round] : all_rounds_) continued.insert(round.previous_hash);
    for (const auto& [hash, round] : all_rounds_) {
        if (continued.contains(hash)) continue;
        for (const auto& [number, size] : sizes_up_to(hash)) {
            largest[number] = {std::max(largest[number].text, size.text), std::max(largest[number].index, size.index)};
        }
    }
    const auto blocks = [](std::uint64_t bytes) { return (bytes + 4095) / 4096 * 4096; };
    std::uint64_t bytes = 0;
    for (const auto& [number, size] : largest) bytes += number >= file ? blocks(size.text) + blocks(size.index) : 0;
    if (limits.bytes != 0 && bytes > limits.bytes) return;

    std::optional<WallTime> last_written_us;
    for (const auto& round : rounds_) {
        if (round.file == file && round.record.count > 0) last_written_us = round.true_us;
    }
    const auto days = static_cast<std::int64_t>(limits.days) - (world_.plan.wrong_clock_us != 0 ? 1 : 0);
    const auto age_us = world_.true_wall_us() - last_written_us.value_or(0);
    if (limits.days != 0 && age_us + clock_wrong_from_us >= days * day_us) return world_.count("files pruned by age");
    throw Violation{
        std::format("S2: file {} was deleted after {} hours, with {} bytes in it and newer files, but the folder "
                    "retains {} days and {} bytes",
                    file, age_us / (day_us / 24), bytes, limits.days, limits.bytes)};
}

}  // namespace anel::simulation
