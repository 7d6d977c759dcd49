// What happens to the state when the values of `--follow` are new: in the first run, or because the user has changed them.
#pragma once

#include "ring/tools/send/follow/log_files.hpp"

namespace anel::command {

/// Does nothing if the state has these names. Call it before we connect: otherwise a file that is rotated during a slow
/// connect would be skipped as one from before the first run.
/// `bad_configuration`: the state is of another log, or the line of `--restart-at` is not there.
[[nodiscard]] Result<void> adopt_names(LogFiles& files, const SendOptions& options, SendState& state,
                                       const FollowContext& context);

}  // namespace anel::command
