// `anel send`: pushes messages and waits until they are durable.
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/try.hpp"
#include "ring/tools/cli/commands.hpp"
#include "ring/tools/send/options.hpp"

namespace anel::command {
namespace {

int run_send(const SendOptions& options) {
    const auto usage = [](const char* text) { return fail("send", text, exit_usage); };
    if (!options.resume && options.follow.empty()) {
        if (options.state.empty() && options.restart_at.empty()) return send_plainly(options);
        return usage("--state and --restart-at need --resume or --follow");
    }
    if (!options.follow.empty() && !options.messages.empty())
        return usage(
            "--follow takes one name or pattern, and no messages: put a pattern in quotes, and repeat --follow for "
            "more");
    if (!(options.grace_period_s >= 0.1 && options.grace_period_s <= 86400))
        return usage("--grace-period: allowed: 0.1 to 86400 seconds");
    if (options.dry_run) return print_dry_run(options);
    if (options.id.empty()) return usage("--resume and --follow need an --id, the same in each run");
    const bool is_stream = options.resume && options.file.empty() && options.messages == std::vector<std::string>{"-"};
    if (options.messages.empty() || is_stream) return send_resuming(options);
    return usage("--resume takes one source and no messages: standard input, or --file FILE");
}

void add_resume_options(Command& command, SendOptions& options) {
    const std::vector<std::string> not_with{"--repeat", "--sequences"};
    command
        .add("--resume", &options.resume,
             "Send only those lines of --file or standard input that earlier runs with this --id have not sent. The "
             "source must begin with the same lines each time")
        .excludes = not_with;
    auto& follow =
        command.add("--follow", &options.follow,
                    "Like --resume for a log: send the lines of this file, or of all that match this pattern, "
                    "as they come, until a signal. It may be repeated. It never gives up on the ring",
                    "FILE|PATTERN");
    follow.excludes = not_with;
    follow.excludes.insert(follow.excludes.end(), {"--resume", "--file"});
    command.add("--state", &options.state,
                "The state file of --resume or --follow (default: anel/ID.state in XDG_STATE_HOME or ~/.local/state)",
                "FILE");
    command.add("--finished", &options.finished, "The source will not grow: send a last line without a line feed, too")
        .needs = "--resume";
    command.add("--restart-at", &options.restart_at,
                "After a refusal: send nothing, but let the next run go on at this line, or after the last acked one",
                "N|acked");
    command
        .add("-H", &options.with_filename, "Begin each message with the path of its file and a colon, as grep -H does")
        .needs = "--follow";
    command
        .add("--grace-period", &options.grace_period_s,
             "After SIGTERM or Ctrl-C, take up to this long to send the rest of the log (default: 4)", "SECONDS")
        .needs = "--follow";
    auto& dry_run = command.add("--dry-run", &options.dry_run,
                                "Only list the files that --follow would read, in their order, and from which line");
    dry_run.needs = "--follow";
    dry_run.excludes = {"--restart-at", "--json"};
}

}  // namespace

Result<client::Options> client_options(const SendOptions& options) {
    client::Options wanted{.nodes = ANEL_TRY(nodes_of(options.nodes)), .client_id = options.id};
    if (options.resume || !options.follow.empty())
        wanted.on_warning = [](const std::string&) {};  // they have their own
    wanted.first_node = options.first_node;
    wanted.message_bytes = SIZE_MAX;  // only the ring's limit counts
    wanted.stay = options.stay;
    if (!options.key_file.empty()) wanted.key_file = options.key_file;
    wanted.when_full = client::WhenFull::refuse;
    return wanted;
}

Command send_command() {
    auto options = std::make_shared<SendOptions>();
    Command command{"send", "Push messages and wait until they are durable", [options] { return run_send(*options); }};
    command.add("messages", &options->messages, "Messages; - means the lines of standard input", "TEXT");
    command.add("--file", &options->file, "Push each line of this file", "FILE");
    command.add("-z", &options->split_at_nul,
                "Standard input and --file are split at NUL, not at line feeds, so a message may have several lines");
    command.add("--repeat", &options->repeat, "Push everything this many times; not with - or a pipe", "N");
    command.add("--id", &options->id, "Client id, 1 to 64 bytes (default: a random one)", "ID");
    command.add("--timestamp", &options->timestamp, "Timestamp of each message (default: now, in microseconds)", "T");
    add_nodes_option(command, options->nodes);
    add_key_option(command, options->key_file);
    command.add("--first-node", &options->first_node, "Which node to try first, counted from 0");
    command.add("--stay", &options->stay,
                "Stay at that node while it works; otherwise lasting load goes to the token's holder");
    add_timeout_option(command, options->timeout_s, "Give up after waiting this long for an ack");
    command.add("--json", &options->json, "Print the summary as one JSON object");
    command.add("--quiet", &options->quiet, "Print failures only");
    command
        .add("--sequences", &options->sequences,
             "Print one line for each message instead of the summary, in the order of the input: its sequence, "
             "refused, or unknown. With exit code 0, unknown means: durable, but sent again, and the number is lost")
        .excludes = {"--json", "--quiet"};
    add_resume_options(command, *options);
    command.footer =
        "Exit code: 0 all durable, 1 some were refused, or the input was not read to its end (as after Ctrl-C),\n"
        "2 usage, or --resume or --follow cannot know where to go on, 3 some have an unknown outcome\n"
        "(they are listed), --follow has reported a possible loss, or the ring has lost messages\n"
        "that it had acked, because a backup or a snapshot was restored.\n\n"
        "Without --resume or --follow, a second run sends its input a second time. With them, a line that is longer\n"
        "than the ring's limit for a message is sent as several.\n\n"
        "A name such as app.log also stands for app.log.1, app.1.log, app.log-DATE and app-DATE.log, with or without\n"
        ".gz or .zst, unless they were there before the first run. For other names use a pattern, in quotes;\n"
        "** in it matches folders at any depth.\n\n"
        "Examples:\n  anel send \"hello, ring\"\n"
        "  n=$(anel send --sequences hello)\n"
        "  find . -print0 | anel send -z -\n"
        "  anel send --id orders --resume --file orders.csv\n"
        "  anel send --id web --follow /var/log/nginx/access.log\n"
        "  anel send --id db --follow '/var/log/postgresql/*.log'";
    return command;
}

}  // namespace anel::command
