// `anel send`: pushes messages and waits until they are durable.
#include <cmath>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "common/base/try.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/send/options.hpp"
#include "programs/anel/support/chosen_ring.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

Result<int> run_send(const SendOptions& options) {
    const auto usage = [](const char* text) { return fail("send", text, exit_usage); };
    if (!options.pull.empty())
        return options.messages.empty() ? send_pulled(options)
                                        : usage("--pull cannot be combined with message arguments");
    if (options.follow.empty() && options.grace_period_s != SendOptions{}.grace_period_s)
        return usage("--grace-period needs --follow or --pull");
    if (!options.resume && options.follow.empty()) {
        if (options.state.empty() && options.restart_at.empty()) return send_plainly(options);
        return usage("--state and --restart-at need --resume or --follow");
    }
    if (!options.follow.empty() && !options.messages.empty())
        return usage(
            "--follow takes one file name or pattern, and cannot be combined with message arguments; put a pattern in "
            "quotes, and repeat --follow for each additional log");
    if (options.dry_run) return send_resuming(options);
    if (options.id.empty()) return usage("--resume and --follow need an --id that stays the same across runs");
    const bool is_stream = options.resume && options.file.empty() && options.messages == std::vector<std::string>{"-"};
    if (options.messages.empty() || is_stream) return send_resuming(options);
    return usage(
        "--resume needs either standard input (-) or --file FILE, and cannot be combined with message arguments");
}

void add_resume_options(Command& command, SendOptions& options) {
    const std::vector<std::string> not_with{"--repeat", "--sequences"};
    command
        .add("--resume", &options.resume,
             "Skip the lines of --file or standard input that earlier runs with this --id have sent. The input must "
             "start with the same lines each time")
        .excludes = not_with;
    auto& follow = command.add("--follow", &options.follow,
                               "Tail this log file, or all that match this pattern, and send each line exactly once. "
                               "Can be repeated. Retries until stopped",
                               "FILE|PATTERN");
    follow.excludes = not_with;
    follow.excludes.insert(follow.excludes.end(), {"--resume", "--file"});
    command.add("--state", &options.state,
                "State file for --resume or --follow (default: anel/ID.state in XDG_STATE_HOME or ~/.local/state)",
                "FILE");
    command
        .add("--finished", &options.finished,
             "Treat the input as complete, and send its last line even without a newline")
        .needs = "--resume";
    command.add("--restart-at", &options.restart_at,
                "Recover from a resume error: set the next run to start at this line (or after the last acked line), "
                "and exit without sending",
                "N|acked");
    command.add("-H", &options.with_filename, "Prefix each message with its file's path and a colon, like grep -H")
        .needs = "--follow";
    command.add("--grace-period", in_seconds(&options.grace_period_s, 100),
                "Time allowed for --follow or --pull to send the rest after SIGTERM or Ctrl-C (default: 4)", "SECONDS");
    auto& dry_run = command.add("--dry-run", &options.dry_run,
                                "List the files that --follow would read, in order, with their starting lines");
    dry_run.needs = "--follow";
    dry_run.excludes = {"--restart-at", "--json"};
}

}  // namespace

Result<client::Options> client_options(const SendOptions& options) {
    auto wanted = ANEL_TRY(find_nodes(options.nodes));
    wanted.client_id = options.id;
    if (options.resume || !options.follow.empty())
        wanted.on_warning = [](const std::string&) {};  // these modes print their own warnings
    wanted.first_node = options.first_node;
    wanted.message_bytes = SIZE_MAX;  // only the ring's limit applies
    wanted.claim_at_start = true;     // to learn that limit
    wanted.stay = options.stay;
    wanted.ephemeral = true;  // ignored by the Producer behind --resume and --follow
    if (!options.key_file.empty()) wanted.key_file = options.key_file;
    wanted.when_full = client::WhenFull::refuse;
    return wanted;
}

Command send_command() {
    auto options = std::make_shared<SendOptions>();
    auto timeout = std::make_shared<double>(NAN);  // the parser accepts only finite numbers
    Command command{"send", "Send messages and wait until they are durable", [options, timeout] {
                        options->has_timeout = !std::isnan(*timeout);
                        if (options->has_timeout) options->timeout_s = *timeout;
                        const auto status =
                            check_one_ring(options->quiet ? nullptr : "send", options->nodes).and_then([&] {
                                return run_send(*options);
                            });
                        return status ? *status : fail("send", status.error());
                    }};
    command.add("messages", &options->messages, "Messages to send; - reads lines from standard input", "TEXT");
    command.add("--file", &options->file,
                "Send each line of this text file. Like standard input, it may be compressed with gzip or zstd",
                "FILE");
    command.add(
        "-z", &options->split_at_nul,
        "Split the input at NUL instead of newline, and keep all other bytes, to allow multiline and binary messages");
    command.add("--repeat", &options->repeat, "Send the input N times (not with - or a pipe)", "N");
    command.add("--id", &options->id, "Client id, 1 to 64 bytes (default: random)", "ID");
    command.add("--timestamp", &options->timestamp, "Timestamp of each message (default: now, in microseconds)", "T");
    command
        .add("--idempotency-key", &options->idempotency_key,
             "Store the message arguments only once, however often the command runs with this key", "KEY")
        .excludes = {"--file", "--repeat", "--resume", "--follow", "--pull"};
    add_nodes_option(command, options->nodes);
    add_key_option(command, options->key_file);
    command.add("--first-node", &options->first_node, "Index of the node to try first, counting from 0", "N");
    command.add("--stay", &options->stay, "In fast mode, stay at that node instead of switching to the token holder");
    command.add("--timeout", as_timeout(timeout.get(), 0),
                "Give up after waiting this long for an ack (default: 30, but never while the input is an open pipe)",
                "SECONDS");
    command.add("--json", &options->json, "Print the summary as one JSON object");
    command.add("--quiet", &options->quiet, "Print only failures");
    command
        .add("--sequences", &options->sequences,
             "Instead of the summary, print a line per message, in input order: its sequence, 'stored' if a retry lost "
             "the sequence, 'refused', or 'unknown' if it may or may not be stored")
        .excludes = {"--json", "--quiet"};
    add_resume_options(command, *options);
    command
        .add("--pull", &options->pull,
             "Bind a ZeroMQ PULL socket to PORT on 127.0.0.1, or to HOST:PORT, and send what it receives until stopped",
             "ADDRESS")
        .excludes = {"--file",      "-z",       "--repeat", "--timeout", "--json",
                     "--sequences", "--resume", "--follow", "--state",   "--restart-at"};
    command
        .add("--allow-anonymous", &options->allow_anonymous,
             "Let anybody write through the PULL port, and not only local users who may read output.txt")
        .needs = "--pull";
    command.footer =
        "Exit codes: 0 all messages stored, 1 some messages were rejected, or the input was interrupted, 2 usage\n"
        "error, or the position to resume from is unknown, 3 some messages may not have been stored, --follow may\n"
        "have missed lines, or acked messages were lost when a backup or snapshot was restored.\n\n"
        "Without --idempotency-key, --resume or --follow, running the command again sends duplicates. The last two\n"
        "split a line that exceeds the ring's message size limit into several messages.\n\n"
        "A name such as app.log also covers app.log.1, app.1.log, app.log-DATE and app-DATE.log, with or without\n"
        ".gz or .zst, unless they existed before the first run. For other names, use a quoted pattern;\n"
        "** matches folders at any depth.\n\n"
        "Examples:\n"
        "  anel send \"hello, ring\"\n"
        "  n=$(anel send --sequences hello)\n"
        "  anel send --idempotency-key order-17 \"order 17 paid\"\n"
        "  find . -print0 | anel send -z -\n"
        "  anel send --pull 5555\n"
        "  anel send --id orders --resume --file orders.csv\n"
        "  anel send --id web --follow /var/log/nginx/access.log\n"
        "  anel send --id db --follow '/var/log/postgresql/*.log'";
    return command;
}

}  // namespace anel::command
