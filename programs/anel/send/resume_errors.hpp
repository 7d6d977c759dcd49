// Turns producer errors into messages for users of `anel send --resume` and `--follow`.
#pragma once

#include "anel/error.hpp"
#include "programs/anel/send/options.hpp"
#include "programs/anel/send/state_file.hpp"

namespace anel::command {

/// Explains the error and how to recover. Returns `bad_configuration` if the sender cannot determine which lines are
/// stored, and `modified_externally` if acknowledged lines were lost.
[[nodiscard]] std::unexpected<Error> explain(const client::ClientError& error, const SendState& state,
                                             const StateFile& file, const SendOptions& options);

}  // namespace anel::command
