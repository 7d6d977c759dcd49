// Reads a replicated log, from its description alone (docs/reference/machines.md), and tells the judge what is decided.
#pragma once

#include "common/blob.hpp"
#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

class LogWatch {
public:
    LogWatch(Judge& judge, const std::vector<Blob>& entries) : judge_{judge}, entries_{entries} {}

    /// The log will continue a ledger whose last round has this hash, in this file of the output.
    void begins_after(std::uint64_t hash, std::uint64_t file);
    /// Takes the entries that were added since the last call.
    void read_on();
    /// The log has been put back.
    void read_again();

private:
    /// How far the log was read.
    struct Place {
        std::size_t entries = 0;
        std::pair<std::uint64_t, std::uint64_t> link{};  ///< position and hash of the last entry that counts
        std::string pieces{};
        std::uint64_t hash = 0;
        std::uint64_t file = 1;
        bool has_round = false;
    };
    /// @return the round that the next entry completes
    [[nodiscard]] std::optional<StoredRound> take_next();

    Judge& judge_;
    const std::vector<Blob>& entries_;
    Place first_;
    Place at_;
};

}  // namespace anel::simulation
