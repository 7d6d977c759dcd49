// A model of what a ledger should contain: the text of each round, its offset in the output, and its session changes.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "ring/core/ledger.hpp"

namespace anel::test {

using Sessions = std::map<std::string, SessionEntry>;

class Book {
public:
    /// @param start  the contents of output.txt before the first round
    explicit Book(std::string start) : start_{std::move(start)} {}

    // Each of these functions builds a record for the next round, without adding it to the model.
    [[nodiscard]] RoundRecord hello(const std::string& client) const;
    [[nodiscard]] RoundRecord message(const std::string& client, std::string_view who, std::size_t filler = 0) const;
    [[nodiscard]] RoundRecord bye(const std::string& client) const;

    /// Notes that the record may have been written, but was not decided.
    void tried(const RoundRecord& record);
    /// Notes that the round was decided. `moment` is the value of RecordingDisk::moment() at that time.
    void decided(const RoundRecord& record, std::size_t moment);

    [[nodiscard]] std::uint64_t rounds() const { return decided_; }
    [[nodiscard]] const Sessions& sessions() const { return sessions_.back(); }
    [[nodiscard]] Snapshot snapshot() const;
    /// Returns the text of all decided rounds, or only of the first `rounds`.
    [[nodiscard]] std::string text(std::uint64_t rounds = UINT64_MAX) const;
    [[nodiscard]] const std::string& start() const { return start_; }

    /// Checks the output after a power cut at `moment`, from which recovery restored `rounds` rounds. The output must
    /// contain the text of each round, and nothing else except the spaces that power cuts leave. Rounds that were
    /// reported as durable must not have moved. The model is then reset to the recovered state.
    void found(std::string_view output, std::uint64_t rounds, std::uint64_t vouched, std::size_t moment);

private:
    struct Try {
        RoundRecord record;
        std::optional<std::size_t> decided;  ///< the value of RecordingDisk::moment() when it was decided
        std::optional<std::uint64_t> offset;
    };
    [[nodiscard]] RoundRecord next() const;
    void keep(Try kept);

    std::string start_;
    std::vector<std::vector<Try>> tries_;  ///< the attempts at each round, starting with round 1
    std::uint64_t decided_ = 0;
    std::uint64_t end_ = start_.size();   ///< the size of the output
    std::vector<Sessions> sessions_{{}};  ///< the session table after each round, starting with round 0
    std::uint64_t sequence_ = 0;
};

void take_changes(Sessions& sessions, const std::vector<SessionChange>& changes);

}  // namespace anel::test
