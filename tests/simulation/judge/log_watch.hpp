// Tells the judge which rounds the replicated log has decided. The parser is written from docs/internals/replicated-log.md.
#pragma once

#include "common/base/blob.hpp"
#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

class LogWatch {
public:
    LogWatch(Judge& judge, const std::vector<Blob>& entries) : judge_{judge}, entries_{entries} {}

    /// Declares that the log continues an existing ledger. The arguments identify that ledger's last round and output
    /// file.
    void begins_after(std::uint64_t hash, std::uint64_t file);
    /// Processes the entries that have been appended since the last call.
    void read_new_entries();
    /// Rereads the log after it has been rolled back.
    void reread();

private:
    /// The parser's position in the log.
    struct Position {
        std::size_t entries = 0;
        std::pair<std::uint64_t, std::uint64_t> link{};  ///< the position and hash of the last valid entry
        std::string pieces{};
        std::uint64_t hash = 0;
        std::uint64_t file = 1;
        bool has_round = false;
    };
    /// Parses the next entry. @return the round, if this entry completes one
    [[nodiscard]] std::optional<StoredRound> take_next();

    Judge& judge_;
    const std::vector<Blob>& entries_;
    Position first_;
    Position at_;
};

}  // namespace anel::simulation
