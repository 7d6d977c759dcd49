// The commands that read messages. `anel export` is in export/command.hpp.
#pragma once

#include "common/cli/command.hpp"

namespace anel::command {

[[nodiscard]] Command read_command();
[[nodiscard]] Command watch_command();
[[nodiscard]] Command mirror_command();
[[nodiscard]] Command reader_command();

}  // namespace anel::command
