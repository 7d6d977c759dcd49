// Prepares the state on the first run, and whenever the `--follow` arguments have changed.
#pragma once

#include "programs/anel/send/follow/log_files.hpp"

namespace anel::command {

/// Does nothing if the arguments are unchanged. Call this before connecting to the ring. Otherwise, a file that is
/// rotated during a slow connect would be skipped as if it predated the first run.
/// Returns `bad_configuration` if the state belongs to a different log, or the `--restart-at` line does not exist.
Result<void> adopt_names(LogFiles& files, const SendOptions& options, SendState& state, const FollowContext& context);

}  // namespace anel::command
