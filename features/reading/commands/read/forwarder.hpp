// `--exec`: gathers rows into batches, and runs a command for each. Exit status 0 acknowledges the batch.
#pragma once

#include <chrono>
#include <deque>
#include <string>
#include <vector>

#include "common/base/instant.hpp"
#include "common/base/result.hpp"
#include "common/reading/cursor.hpp"

namespace anel::command {

struct ForwardOptions {
    std::string command{};  ///< run by /bin/sh; if empty, rows go to standard output
    std::uint64_t messages_max = 1000;
    std::uint64_t bytes_max = 1 << 20;  ///< a larger row gets its own batch
    std::uint64_t delay_ms = 200;       ///< how long to wait for more rows after a batch's first row
    std::vector<Cursor> skipped{};      ///< the --skip messages, each identified by its sequence and round hash
};

class Forwarder {
public:
    explicit Forwarder(ForwardOptions options) : options_{std::move(options)} {}

    /// @param after  the cursor after the row's message
    /// @return false if the operator has chosen to skip this message
    [[nodiscard]] bool add(std::string_view row, const Cursor& after, Instant now);
    [[nodiscard]] bool is_empty() const { return batches_.empty(); }

    // The following functions operate on the oldest batch, which must exist.
    /// Returns how much longer the batch may wait for rows, or 0 if it is due.
    [[nodiscard]] std::chrono::milliseconds time_left(Instant now) const;
    /// Runs the command once, with the permissions of the user who started `anel`, and waits for it. After a failure,
    /// SIGINT or SIGTERM, it terminates the command's whole process group before it returns.
    /// Fails with `io_failed` if the command cannot be started, is stopped, or does not exit with status 0.
    /// @return the cursor after the batch. The batch is removed on success, and kept for a retry on `io_failed`.
    [[nodiscard]] Result<Cursor> deliver();
    /// Splits a repeatedly failing batch in half to isolate a message that the command rejects. Returns whether it was
    /// split.
    bool narrow();
    /// Returns a hint for the operator about a failed batch.
    [[nodiscard]] std::string advice() const;
    /// Whether the batch has failed repeatedly. If narrow() also returned false, the failing message has been isolated.
    [[nodiscard]] bool is_narrowed() const { return batches_.front().failures >= failures_to_narrow; }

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
    /// @return the status of waitpid()
    [[nodiscard]] Result<int> run_command(const Batch& batch) const;
    [[nodiscard]] bool has_capacity(const Batch& batch, std::size_t bytes) const {
        return batch.failures == 0 && batch.rows.size() < options_.messages_max &&
               batch.text.size() + bytes <= options_.bytes_max;
    }

    ForwardOptions options_;
    std::deque<Batch> batches_;
};

}  // namespace anel::command
