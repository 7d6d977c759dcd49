// Prints the final summary of `anel send`: how many messages were stored, which ones failed, and what to do about them.
#pragma once

#include "anel/client.hpp"
#include "programs/anel/send/options.hpp"
#include "programs/anel/send/tally.hpp"

namespace anel::command {

/// Prints, for example, "Stored 2 messages (up to line 2) in 80 ms". `position` is the text in parentheses.
void print_stored(std::uint64_t messages, const std::string& position, double seconds);

/// Prints the `--json` summary, which has the same fields in every mode.
/// @param last_line  the last durable line of the source, for `--resume` and `--follow`
void print_send_json(const std::string& client_id, const Tally::Result& result, double seconds,
                     std::optional<std::uint64_t> last_line = {}, std::uint64_t possible_losses = 0);

/// Prints the summary of a run without `--resume` or `--follow`, and returns the exit status.
[[nodiscard]] int print_send_summary(const SendOptions& options, const client::Client& client,
                                     const Tally::Result& result, double seconds);

}  // namespace anel::command
