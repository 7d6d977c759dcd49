#include "ring/tools/healing/heal_source.hpp"

#include <algorithm>

#include "common/files/privilege.hpp"

namespace anel {

Result<HealSource> HealSource::open(FileSystem& files, const std::filesystem::path& path) {
    ANEL_TRY(add_target_folder(path));
    const PermissionsFor reading{path};
    auto rounds = std::make_unique<DurableRounds>(files, ANEL_TRY(open_to_read(files, path)));
    // If the source's journal is damaged, its text and its index are still useful.
    static_cast<void>(rounds->refresh());
    return HealSource{std::move(rounds)};
}

std::optional<IndexEntry> HealSource::entry(Round round) {
    const PermissionsFor reading{path()};
    return rounds_->first_intact(round, round).value_or(std::nullopt);
}

ReadAt HealSource::text() const {
    return [&ledger = rounds_->ledger()](std::span<std::byte> into, std::uint64_t at) {
        const PermissionsFor reading{ledger.folders.path};
        return ledger.output.read(into, at);
    };
}

}  // namespace anel
