// `anel send`: pushes messages and waits until they are durable.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command send_command();

}  // namespace anel::command
