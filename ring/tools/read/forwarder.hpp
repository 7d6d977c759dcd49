// `--exec`: gathers rows into batches, and runs a command for each. Its exit code 0 is the ack (docs/decisions/0061).
#pragma once

#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "common/instant.hpp"
#include "common/reading/cursor.hpp"
#include "common/result.hpp"

namespace anel::command {

struct ForwardOptions {
    std::string command{};  ///< for /bin/sh; empty: rows go to standard output
    std::uint64_t messages_max = 1000;
    std::uint64_t bytes_max = 1 << 20;  ///< a larger row makes a batch of its own
    std::uint64_t delay_ms = 200;       ///< how long the first row of a batch waits for more
    std::vector<Cursor> skipped{};      ///< the positions after the messages of --skip, without a ledger
};

class Forwarder {
public:
    explicit Forwarder(ForwardOptions options) : options_{std::move(options)} {}

    /// @param after  the cursor after the row's message
    /// @return false: the operator has chosen to skip this message
    [[nodiscard]] bool add(std::string_view row, const Cursor& after, Instant now);
    [[nodiscard]] bool is_empty() const { return batches_.empty(); }

    // These are about the oldest batch, so there has to be one.
    /// How much longer it may wait for rows; 0: it is due.
    [[nodiscard]] std::chrono::milliseconds time_left(Instant now) const;
    /// Runs the command once, with the caller's rights, and waits for it.
    /// After a failure, SIGINT or SIGTERM, it terminates the command's whole process group before it returns.
    /// @return the cursor after the batch, which is then dropped. `io_failed`: the batch stays
    [[nodiscard]] Result<Cursor> deliver();
    /// Halves a batch that keeps failing, to find a message that the command always refuses. @return whether it did
    bool narrow();
    /// What the operator can do about a batch that has failed.
    [[nodiscard]] std::string advice() const;
    /// Whether narrow() has reached a single message.
    [[nodiscard]] bool is_narrowed() const { return batches_.front().failures >= failures_to_narrow; }

private:
    static constexpr std::uint64_t failures_to_narrow = 4;
    struct Row {
        Cursor after;
        std::size_t bytes = 0;
    };
    struct Batch {
        Instant begun;
        std::uint64_t failures = 0;  ///< including those of the batch that it was cut from
        std::vector<Row> rows{};
        std::string text{};
    };
    /// @return the status of waitpid()
    [[nodiscard]] Result<int> run_command(const Batch& batch) const;
    [[nodiscard]] bool has_room(const Batch& batch, std::size_t bytes) const {
        return batch.failures == 0 && batch.rows.size() < options_.messages_max &&
               batch.text.size() + bytes <= options_.bytes_max;
    }

    ForwardOptions options_;
    std::deque<Batch> batches_;
};

}  // namespace anel::command
