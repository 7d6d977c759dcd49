// `anel gateway`: stores the bodies of HTTP requests as messages.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command gateway_command();

}  // namespace anel::command
