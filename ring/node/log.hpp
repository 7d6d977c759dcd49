// The format of a node's log. A line begins with its time and level; in the journal, which adds the time itself, it
// begins with its priority instead (sd-daemon(3)).
#pragma once

#include <optional>

#include "common/exit_status.hpp"
#include "ring/node/settings/settings.hpp"

namespace anel {

void start_log(const Settings& settings);

/// Puts the node's id into every log line. Other threads may be logging meanwhile.
void name_in_log(std::optional<NodeId> id);

/// Prints the last line, which says why the node exits. This needs no start_log(). @return the exit code
int report_exit(const ExitStatus& ending);

}  // namespace anel
