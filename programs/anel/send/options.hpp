// The options and modes of `anel send`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "anel/options.hpp"
#include "common/base/result.hpp"

namespace anel::command {

inline constexpr int exit_send_refused = 1;
inline constexpr int exit_send_unknown = 3;

struct SendOptions {
    std::vector<std::string> messages;
    std::string file;
    std::string pull;  ///< the address to bind
    bool allow_anonymous = false;
    std::uint64_t repeat = 1;
    std::string id;
    std::optional<std::string> idempotency_key;
    std::optional<Timestamp> timestamp;
    std::string nodes;
    std::string key_file;
    std::size_t first_node = 0;
    double timeout_s = 30;
    bool has_timeout = false;  ///< `--timeout` was given
    double grace_period_s = 4;
    bool stay = false;
    bool split_at_nul = false;
    bool sequences = false;
    bool json = false;
    bool quiet = false;
    bool resume = false;
    std::vector<std::string> follow;  ///< names and patterns
    std::string state;
    std::string restart_at;
    bool finished = false;
    bool dry_run = false;
    bool with_filename = false;

    [[nodiscard]] char separator() const { return split_at_nul ? '\0' : '\n'; }
};

/// Returns the client options that all modes share. They make push() fail instead of blocking when the queue is full.
/// Fails with `bad_configuration` if `--nodes` is invalid, or with `folder_unusable` while finding the local nodes.
Result<client::Options> client_options(const SendOptions& options);

/// Sends the entire input, and returns the exit status.
/// Fails like client_options().
Result<int> send_plainly(const SendOptions& options);
/// Implements `--pull`, which runs until a signal arrives. Returns the exit status.
/// Fails like client_options().
Result<int> send_pulled(const SendOptions& options);
/// Implements `--resume` and `--follow`, which skip the lines sent by earlier runs, and `--dry-run`. Returns the exit
/// status.
[[nodiscard]] int send_resuming(const SendOptions& options);

}  // namespace anel::command
