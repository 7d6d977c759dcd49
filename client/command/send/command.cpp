// `anel send`: pushes messages and waits until they are durable.
#include <memory>
#include <utility>

#include "client/command/commands.hpp"
#include "client/command/send/options.hpp"

namespace anel::command {

Result<client::Options> client_options(const SendOptions& options) {
    auto nodes = client::parse_nodes(options.nodes);
    if (!nodes) return failure(ErrorCode::bad_configuration, "--nodes: " + nodes.error().text);
    client::Options wanted{.nodes = std::move(*nodes), .client_id = options.id};
    wanted.first_node = options.first_node;
    wanted.stay = options.stay;
    if (!options.key_file.empty()) wanted.key_file = options.key_file;
    wanted.when_full = client::WhenFull::refuse;
    return wanted;
}

Command send_command() {
    auto options = std::make_shared<SendOptions>();
    Command command{"send", "Push messages and wait until they are durable",
                    [options] { return send_plainly(*options); }};
    command.add("messages", &options->messages, "Messages; - means the lines of standard input", "TEXT");
    command.add("--file", &options->file, "Push each line of this file", "FILE");
    command.add("-z", &options->split_at_nul,
                "Standard input and --file are split at NUL, not at line feeds, so a message may have several lines");
    command.add("--count", &options->count, "Push everything this many times; not with - or a pipe", "N");
    command.add("--id", &options->id, "Client id, 1 to 64 bytes (default: a random one)", "ID");
    command.add("--timestamp", &options->timestamp, "Timestamp of each message (default: now, in microseconds)", "T");
    add_nodes_option(command, options->nodes);
    add_key_option(command, options->key_file);
    command.add("--first-node", &options->first_node, "Which node to try first, counted from 0");
    command.add("--stay", &options->stay,
                "Stay at that node while it works; otherwise lasting load goes to the token's holder");
    command.add("--outbox", &options->outbox,
                "Keep each message in this file until it is acked; the next run sends what is left, exactly once "
                "unless the machine crashed or lost power",
                "FILE");
    command.add("--new-ring", &options->new_ring, "Let the outbox forget its ring, and continue in another one").needs =
        "--outbox";
    command.add("--retry-for", &options->retry_for_s, "Give up after waiting this long for an ack", "SECONDS")
        .show_default = true;
    command.add("--json", &options->json, "Print the summary as one JSON object");
    command.add("--quiet", &options->quiet, "Print failures only");
    command
        .add("--sequences", &options->sequences,
             "Print one line for each message instead of the summary, in the order of the input: its sequence, "
             "refused, or unknown. With exit code 0, unknown means: durable, but sent again, and the number is lost")
        .excludes = {"--json", "--quiet"};
    command.footer =
        "Exit code: 0 all durable, 1 some were refused, or the input was not read to its end (as after Ctrl-C),\n"
        "2 usage, 3 some have an unknown outcome or are kept in the outbox (they are listed), or the ring has lost\n"
        "messages that it had acked, because a backup or a snapshot was restored.\n\n"
        "Examples:\n  anel send \"hello, ring\"\n"
        "  n=$(anel send --sequences hello)\n"
        "  find . -print0 | anel send -z -\n"
        "  journalctl -f | anel send --id journal -";
    return command;
}

}  // namespace anel::command
