// `anel send`: pushes messages and waits until they are durable.
#pragma once

#include "client/tools/send/options.hpp"
#include "common/cli/command.hpp"

namespace anel::command {

/// @param resume  implements `--resume` and `--follow`
[[nodiscard]] Command send_command(FindNodes find_nodes, FindFolder find_folder, const Run<SendOptions>& resume);

}  // namespace anel::command
