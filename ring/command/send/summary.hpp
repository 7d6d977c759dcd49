// What `anel send` prints at its end: how many messages are durable, which are not, and what to do about those.
#pragma once

#include "client/client.hpp"
#include "ring/command/send/options.hpp"
#include "ring/command/send/tally.hpp"

namespace anel::command {

/// @return the exit code
[[nodiscard]] int print_send_summary(const SendOptions& options, const client::Client& client,
                                     const Tally::Result& result, double seconds);

}  // namespace anel::command
