// `--exec`: gathers rows into batches, and runs a command for each. Its exit code 0 is the ack (docs/decisions/0061).
#pragma once

#include <chrono>
#include <deque>
#include <string>

#include "common/instant.hpp"
#include "common/reading/cursor.hpp"
#include "common/result.hpp"

namespace anel::command {

struct ForwardOptions {
    std::string command{};  ///< for /bin/sh; empty: rows go to standard output
    std::uint64_t messages_max = 1000;
    std::uint64_t bytes_max = 1 << 20;  ///< a larger row makes a batch of its own
    std::uint64_t delay_ms = 200;       ///< how long the first row of a batch waits for more
};

class Forwarder {
public:
    explicit Forwarder(ForwardOptions options) : options_{std::move(options)} {}

    /// @param after  the cursor after the row's message
    void add(std::string_view row, const Cursor& after, Instant now);
    [[nodiscard]] bool is_empty() const { return batches_.empty(); }

    // These are about the oldest batch, so there has to be one.
    /// How much longer it may wait for rows; 0: it is due.
    [[nodiscard]] std::chrono::milliseconds time_left(Instant now) const;
    /// Runs the command once, with the caller's rights, and waits for it. SIGINT or SIGTERM makes it send SIGTERM.
    /// @return the cursor after the batch, which is then dropped. `io_failed`: the batch stays
    [[nodiscard]] Result<Cursor> deliver();

private:
    struct Batch {
        Sequence first;
        Instant begun;
        Cursor end{};
        std::uint64_t messages = 0;
        std::string rows{};
    };
    /// @return the status of waitpid()
    [[nodiscard]] Result<int> run_command(const Batch& batch) const;
    [[nodiscard]] bool has_room(const Batch& batch, std::size_t bytes) const {
        return batch.messages < options_.messages_max && batch.rows.size() + bytes <= options_.bytes_max;
    }

    ForwardOptions options_;
    std::deque<Batch> batches_;
};

}  // namespace anel::command
