// The notice that `anel settings` and `anel prune` print for a replica.
#pragma once

namespace anel::command {

inline constexpr auto servers_copy_notice =
    "the NATS servers keep the last 4 GiB of the log, including messages that retention has deleted. To remove that "
    "copy, move the ring to a new log with anel migrate (reference/machines.md, \"The servers' copy\")";

}  // namespace anel::command
