// `anel watch` is `anel read`, but waits for new messages.
#include "programs/anel/commands.hpp"
#include "programs/anel/read/options.hpp"

namespace anel::command {

Command watch_command() {
    auto command = reading_command("watch", "Print messages as they become durable", true);
    command.synonyms = {"tail", "follow"};
    command.footer +=
        "Examples: tail from the last ten messages; the same from two nodes; forward all messages\n"
        "  anel watch shared_data -n 10 --raw\n"
        "  anel watch 127.0.0.1:7001..7002 -n 10 --json\n"
        "  anel watch shared_data --reader siem --json --exec 'sh sink.sh'\n"
        "docs/guides/forwarding.md has a sink.sh for HTTP, PostgreSQL and SQLite.";
    return command;
}

}  // namespace anel::command
