// `anel watch`: shows output.txt as it grows, from a local file or from the feeds of nodes (watch_feed.cpp).
#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>

#include "client/command/commands.hpp"
#include "client/command/watch/follower.hpp"
#include "client/command/watch/watch.hpp"
#include "common/lines.hpp"
#include "ring/inspect/durable_end.hpp"

namespace anel::command {
namespace {

/// @param whole  a folder was named, so "start" means the start of its oldest file
std::optional<std::uint64_t> start_of(const WatchOptions& options, bool whole, Follower& follower) {
    if (options.offset) return options.offset;
    if (options.from == "start") return whole ? follower.begin() : follower.newest();
    return follower.offset_of_last_rounds(parse_number(options.from).value_or(0));
}

/// Whether a round ends at the end of the file, or may still be written. Without a ledger, the file is taken as whole.
bool round_ends_at(std::uint64_t end, const std::filesystem::path& path) {
    FileSystem files;
    auto ledger = open_to_look(files, "." / path.parent_path());
    if (!ledger || path.filename() != Output::name) return true;
    const auto mark = DurableEnd{files, *ledger}.look();
    return !mark || mark->offset == end;
}

int follow_file(const std::string& where, const WatchOptions& options) {
    std::filesystem::path path = where.empty() ? default_data_folder() : where;
    std::error_code ignored;
    const bool whole = std::filesystem::is_directory(path, ignored);
    if (whole) path /= "output.txt";
    catch_signals();
    Follower follower{path};
    const auto refuse = [&](const std::string& why, int code) {
        return fail("watch", path.string() + ": " + why, code);
    };
    if (follower.open()) {
        const auto start = start_of(options, whole, follower);
        if (!start) return refuse("a file with its last rounds is missing or cannot be read", exit_incomplete);
        if (*start > follower.size()) {
            return refuse(fmt::format("--offset {} is beyond its {} bytes", *start, follower.size()), exit_usage);
        }
        follower.seek(*start);
    } else {
        if (options.until_end) return refuse("there is no such file, or it cannot be opened", exit_usage);
        if (isatty(STDERR_FILENO) == 1) fmt::print(stderr, "anel watch: waiting for {}\n", path.string());
        // A file that is created later is shown from its start or from --offset, whatever --from says.
        follower.seek(options.offset.value_or(0));
    }
    if (is_mount(AT_FDCWD, path.string())) {
        fmt::print(stderr,
                   "anel watch: {} is a mount of its own, so it will not follow when the output continues in a new "
                   "file: mount the whole folder\n",
                   path.string());
    }
    Printer printer{options.print};
    while (!signalled()) {
        const auto change = follower.read([&](std::string_view bytes) { return printer.print(bytes) && !signalled(); });
        if (!change) return refuse(change.error().text, exit_incomplete);
        if (printer.done()) break;
        if (const auto missed = follower.take_missed()) {
            fmt::print(stderr, "anel watch: {} bytes were removed before they were read\n", missed);
        }
        if (change != Follower::Change::none) {
            fmt::print(stderr, "anel watch: {} was {}; reading it from its start\n", path.string(),
                       change == Follower::Change::replaced ? "replaced" : "shortened");
            printer.restart();
            continue;
        }
        if (options.until_end || (printer.may_be_done() && round_ends_at(follower.offset(), path))) break;
        follower.wait(std::chrono::milliseconds{500});
    }
    return exit_success;
}

int run(const WatchOptions& options) {
    if (options.from != "start" && options.from != "end" && !parse_number(options.from)) {
        return fail("watch", fmt::format("--from {}: it must be start, end or a number of rounds", options.from),
                    exit_usage);
    }
    const auto where = options.where.empty() ? "" : options.where.front();
    const bool from_feeds = options.where.size() > 1 || where.starts_with(feed_scheme);
    if (!from_feeds && (!options.ledger.empty() || options.position)) {
        return fail("watch", "--ledger and --position: allowed only with a feed (tcp://host:port)", exit_usage);
    }
    const int exit_code = from_feeds ? watch_feed(options) : follow_file(where, options);
    const bool early = exit_code == exit_success && signalled() && (options.until_end || options.position);
    return early ? fail("watch", "stopped before the end", exit_incomplete) : exit_code;
}

}  // namespace

Command watch_command() {
    auto options = std::make_shared<WatchOptions>();
    Command command{"watch", "Follow output.txt as it grows, from the file or from the feeds of nodes",
                    [options] { return run(*options); }};
    command.add("where", &options->where,
                "The data folder or the file (default: ANEL_DATA, shared_data or .); or the feeds of nodes: if one "
                "stops answering, the next continues at the same byte",
                "FOLDER|FILE|tcp://HOST:PORT...");
    command.add("--from", &options->from, "Begin at the start, the end, or N rounds before the end", "start|end|N")
        .show_default = true;
    command.add("--offset", &options->offset, "Begin at this byte of the output", "BYTES").excludes = {"--from"};
    command.add("--ledger", &options->ledger, "With a feed: refuse any ledger but this one, to which --offset belongs",
                "NAME");
    add_key_option(command, options->key_file);
    command.add("--json", &options->print.json,
                "Print one JSON object for each message, with its text escaped as in the file");
    command.add("--until", &options->print.until_rounds, "Stop after this many rounds", "ROUNDS");
    command.add("--count", &options->print.count, "Stop after this many messages", "MESSAGES");
    command.add("--until-end", &options->until_end, "Stop at the current end instead of following");
    command.add("--position", &options->position,
                "With a feed: print the ledger's name, the number of durable bytes and their last round, and stop");
    command.footer =
        "Exit code: 0 shown, or ended by Ctrl-C, 1 the ledger is a different one, output is missing or unreadable,\n"
        "or Ctrl-C came with --until-end or --position, 2 usage, 4 no feed answered (--until-end, --position).\n\n"
        "Examples: the last ten rounds and what follows, one line per message; the same from two nodes\n"
        "  anel watch shared_data --from 10 --json | jq -r .message\n"
        "  anel watch tcp://127.0.0.1:7000 tcp://127.0.0.1:7001 --from 10";
    return command;
}

}  // namespace anel::command
