// Models what a disk may contain after a power cut: all synced data, and any subset of the rest. The simulator and the
// ledger's unit tests share this model. It guarantees no more than the weakest file system that Anel supports:
//
// 1. Each 512-byte sector independently reverts to any state that it has had since its file was last synced.
// 2. A file may have any size between its size at the last sync and its current size.
// 3. Each name that was added or removed since its folder was last synced may independently revert.
// 4. Syncing a file that has no name stores nothing (disk.cpp), as on btrfs in Linux 6.1 and 6.12.
// 5. What a failed sync covered is lost, and no later sync stores it (disk.cpp).
#pragma once

#include <functional>

#include "tests/simulation/system/disk.hpp"

namespace anel::simulation {

class PowerCut {
public:
    /// Something that is not certain.
    struct Doubt {
        enum class Kind { sector, size, name };
        Kind kind = Kind::sector;
        const SimFile* file = nullptr;  ///< or folder
        std::size_t newest = 0;         ///< its states have the numbers from 0, the oldest, to this one
    };
    /// For each doubt, the state that the disk has.
    using Outcome = std::vector<std::size_t>;
    /// Gives a random number below its argument.
    using Roll = std::function<std::size_t(std::size_t)>;

    /// The power fails now. What happens to the folder afterwards changes nothing here.
    explicit PowerCut(const SharedFile& folder);

    [[nodiscard]] const std::vector<Doubt>& doubts() const { return doubts_; }
    [[nodiscard]] Outcome oldest() const { return Outcome(doubts_.size()); }
    [[nodiscard]] Outcome newest() const;
    [[nodiscard]] Outcome at_random(const Roll& roll) const;
    /// All outcomes if there are few. Otherwise the oldest, the newest, some that differ from those in one doubt, and
    /// `samples` at random.
    [[nodiscard]] std::vector<Outcome> telling_outcomes(const Roll& roll, std::size_t samples) const;
    /// The folder after that outcome, for Disk::put().
    [[nodiscard]] SharedFile image(const Outcome& outcome) const;

private:
    using Copies = std::map<const SimFile*, SharedFile>;
    /// Copies the file with all that it may lead to, and notes their doubts.
    [[nodiscard]] SharedFile take(const SharedFile& file, Copies& copies);
    [[nodiscard]] SharedFile survivor(const SimFile& file, const Outcome& outcome, Copies& made) const;

    std::vector<Doubt> doubts_;  ///< those of one file follow each other
    std::map<const SimFile*, std::size_t> first_doubt_;
    SharedFile folder_;
};

}  // namespace anel::simulation
