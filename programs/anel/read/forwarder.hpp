// `--exec`: gathers rows into batches, and runs a command for each. Exit status 0 acknowledges the batch.
#pragma once

#include <deque>

#include "programs/anel/read/match_rows.hpp"
#include "programs/anel/read/saved_position.hpp"

namespace anel::command {

class Forwarder final : public Sink {
public:
    /// @param position  must outlive this object
    Forwarder(ForwardOptions options, MatchRows format, SavedPosition& position, NamedReader::Warn warn)
        : options_{std::move(options)}, format_{std::move(format)}, position_{position}, warn_{std::move(warn)} {}

    ReadResult<void> add(const Match& match) override;
    ReadResult<void> flush(const Cursor& examined, Flush what) override;
    [[nodiscard]] std::chrono::milliseconds max_wait() const override;
    ReadResult<void> finish(const Cursor& examined, Sequence /*last*/) override {
        return flush(examined, Flush::everything);
    }

private:
    static constexpr std::uint64_t failures_to_narrow = 4;
    struct Row {
        Cursor after;
        std::size_t bytes = 0;
    };
    struct Batch {
        Instant begun;
        std::uint64_t failures = 0;  ///< includes failures from before the batch was split
        std::vector<Row> rows{};
        std::string text{};
    };

    [[nodiscard]] bool has_capacity(const Batch& batch, std::size_t bytes) const {
        return batch.failures == 0 && batch.rows.size() < options_.messages_max &&
               batch.text.size() + bytes <= options_.bytes_max;
    }

    // The following functions operate on the oldest batch, which must exist.
    /// Runs the command until it accepts the batch, or a part that narrow() has split off.
    ReadResult<void> deliver();
    /// Runs the command once. Returns why the batch was not delivered, or an empty string.
    [[nodiscard]] std::string run_command();
    /// Splits a repeatedly failing batch in half to isolate a message that the command rejects. Returns whether it was
    /// split.
    bool narrow();
    /// Returns a hint for the operator about a failed batch.
    [[nodiscard]] std::string advice() const;

    ForwardOptions options_;
    MatchRows format_;
    SavedPosition& position_;
    NamedReader::Warn warn_;
    std::string row_;
    std::deque<Batch> batches_;
};

}  // namespace anel::command
