// What `anel send --resume` and `--follow` tell their user when the producer cannot go on.
#pragma once

#include "anel/error.hpp"
#include "ring/tools/send/options.hpp"
#include "ring/tools/send/state_file.hpp"

namespace anel::command {

/// Says why, and how to go on. `bad_configuration`: the count would not tell which lines are in the ledger.
/// `modified_externally`: lines that were acked are gone.
[[nodiscard]] tl::unexpected<Error> explain(const client::ClientError& error, const SendState& state,
                                            const StateFile& file, const SendOptions& options);

}  // namespace anel::command
