// The command line of `anel read` and `anel watch`.
#include "programs/anel/read/options.hpp"

#include <unistd.h>

#include <cerrno>
#include <format>
#include <memory>

#include "anel/options.hpp"
#include "common/base/print_error.hpp"
#include "common/base/try.hpp"
#include "common/os/address.hpp"
#include "common/reading/named_reader.hpp"
#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/chosen_source.hpp"
#include "programs/anel/support/filter_flags.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/anel/support/time_text.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/standard_output.hpp"
#include "store/export/field_rows.hpp"

namespace anel::command {
namespace {

struct ReadFlags {
    std::vector<std::string> typed;
    std::vector<std::string> where;
    std::optional<std::string> sequence;
    PeriodFlags period;
    std::optional<std::string> cursor;
    std::optional<std::string> cursor_file;
    std::optional<std::string> reader;
    std::optional<std::string> exec;
    std::optional<std::uint64_t> offset;
    std::optional<std::uint64_t> before;
    std::optional<std::uint64_t> after;
    std::uint64_t around = 0;
    std::optional<std::string> csv;
    std::optional<std::string> count_by;
    FilterFlags filter;
    std::vector<std::string> skip;
    std::string from;
    std::string key_file;
    bool until_end = false;
    bool raw = false;
    bool nul = false;
    bool json = false;
    bool parse_json = false;
    ReadOptions options;  ///< receives the options that need no validation
};

template <class... Args>
std::unexpected<Error> misuse(std::format_string<Args...> text, Args&&... args) {
    return failure(ErrorCode::bad_configuration, std::format(text, std::forward<Args>(args)...));
}

/// Parses "N", "N..M" or "N..".
Result<void> choose_sequences(std::string_view text, Selection& selection) {
    const auto dots = text.find("..");
    const auto rest = dots == text.npos ? text : text.substr(dots + 2);
    const auto first = parse_number<std::int64_t>(text.substr(0, dots)).value_or(0);
    const auto last = rest.empty() ? first : parse_number<std::int64_t>(rest).value_or(0);
    if (first < 1 || last < first) {
        return invalid_value("--sequence", text, "N, N..M or N.., where 1 <= N <= M");
    }
    selection.start = Sequence{static_cast<std::uint64_t>(first)};
    if (!rest.empty()) selection.last = Sequence{static_cast<std::uint64_t>(last)};
    return {};
}

Result<void> choose_messages(const ReadFlags& flags, ReadOptions& options) {
    auto& selection = options.selection;
    selection.search = ANEL_TRY(choose_period(flags.period));
    selection.search.offset = flags.offset.value_or(0);
    const bool is_relative =
        flags.period.since || flags.period.during || flags.offset || options.last_messages || flags.from == "end";
    const bool is_absolute = flags.from == "start" || flags.sequence;
    // A saved position begins at the oldest message, so that losing it repeats messages instead of skipping them.
    const bool has_start = is_relative || is_absolute || flags.cursor || flags.cursor_file || flags.reader;
    if (selection.follow && !has_start && flags.exec) {
        return misuse(
            "--exec needs --reader NAME or --cursor-file FILE, or each restart would skip messages. To forward "
            "without saving a position, add --from start or --from end");
    }
    if (flags.from == "end" || (selection.follow && !has_start)) selection.start = Selection::End{};
    if (flags.offset == 0U) selection.start = Sequence{1};
    if (flags.sequence) ANEL_TRY(choose_sequences(*flags.sequence, selection));
    auto cursor = flags.cursor ? parse_cursor(*flags.cursor) : std::nullopt;
    if (flags.cursor && !cursor)
        return invalid_value("--cursor", *flags.cursor, "a cursor printed by --show-cursor or --position");
    if (flags.cursor_file) cursor = options.cursor_file.emplace(ANEL_TRY(CursorFile::open(*flags.cursor_file))).found();
    if (const auto good = check_reader_name(flags.reader.value_or("none")); !good)
        return misuse("--reader '{}': {}", *flags.reader, good.error().message());
    options.reader = flags.reader.value_or("");
    if (cursor || options.cursor_file) selection.resume(cursor);
    options.has_other_start = flags.cursor || !flags.from.empty() || (is_relative && flags.reader);
    if (cursor || (is_absolute && !is_relative)) options.truth = Truth::reader;
    if (flags.until_end) selection.follow = false;
    return {};
}

Result<void> choose_fields(const ReadFlags& flags, ReadOptions& options) {
    options.filter = ANEL_TRY(choose_filter(flags.filter));
    if (flags.csv) options.format = RowFormat::csv;
    const auto columns = flags.csv.value_or("");
    options.counts_values = flags.count_by.has_value();
    if (flags.count_by) {
        options.fields = ANEL_TRY(parse_fields("--count-by", *flags.count_by));
        if (options.fields.size() > 1) return invalid_value("--count-by", *flags.count_by, "one field");
        if (!columns.empty()) return misuse("with --count-by, --csv takes no fields; make it the last argument");
    } else if (flags.csv) {
        if (columns.empty()) return misuse("--csv needs a list of fields, such as @time,type,order.id");
        options.fields = ANEL_TRY(parse_fields("--csv", columns));
    }
    if (needs_zone(options.fields)) options.zone = TimeZone::local();
    return {};
}

Result<void> choose_output(const ReadFlags& flags, ReadOptions& options) {
    if (flags.raw) options.format = RowFormat::raw;
    if (flags.nul) options.format = RowFormat::nul;
    if (flags.json) options.format = RowFormat::json;
    if (flags.parse_json) options.format = RowFormat::parsed_json;
    if (options.show_cursor && !flags.json && !flags.parse_json)
        return misuse("--show-cursor requires --json or --parse-json");
    // Reject a blank command. The shell would exit with 0, and we would commit messages that were never delivered.
    if (flags.exec && flags.exec->find_first_not_of(" \t\r\n") == std::string::npos)
        return invalid_value("--exec", "", "a shell command");
    auto& forward = options.forward;
    forward.command = flags.exec.value_or("");
    for (const auto& key : flags.skip) {
        const auto after = parse_cursor(std::format(":{}", key));
        if (!after || after->hash == 0)
            return invalid_value("--skip", key,
                                 "a key such as 42:9be0c4d17a3f5e68, as printed by --json --show-cursor");
        forward.skipped.push_back(*after);
    }
    if (forward.messages_max == 0) return invalid_value("--batch-messages", 0, "at least 1");
    return {};
}

/// A pipe does not tell whether the next program has handled what it was given, so no position may be saved then.
Result<void> check_not_piped(const ReadFlags& flags, const ReadOptions& options) {
    const bool prints_messages = !options.forwards() && !options.only_counts && !options.counts_values &&
                                 !options.position && options.messages_max != 0U && options.rounds_max != 0U;
    if (!options.saves_position() || !prints_messages || !output_is_pipe()) return {};
    std::vector<std::string> words;
    std::ranges::transform(flags.typed, std::back_inserter(words), shell_word);
    constexpr auto cause =
        "cannot save a position while printing into a pipe or a socket, because messages would be lost if the next "
        "program failed";
    if (flags.before || flags.after || flags.around > 0 || flags.csv)
        return misuse("{}. Print to a file: anel {} >> messages.txt", cause, join(words, " "));
    words.insert(std::ranges::find(words, "--"), "--exec cat");
    return misuse("{}. Put that program in place of cat: anel {}", cause, join(words, " "));
}

/// Whether the default folder is only a guess and has no ledger, while one of the demo's first feed ports is in use.
bool has_only_demo_feeds() {
    return !has_default_ring() &&
           !(listening_problem("127.0.0.1", 7001) + listening_problem("127.0.0.1", 7002)).empty();
}

Result<void> choose_source(const ReadFlags& flags, ReadOptions& options) {
    auto where = flags.where;
    if (const auto feeds = variable("ANEL_FEEDS"); where.empty() && !feeds.empty()) {
        if (!client::parse_nodes(feeds))
            return invalid_value("ANEL_FEEDS", feeds, "a comma-separated list of host:port addresses");
        where = {feeds};
    }
    if (where.empty() && options.selection.follow && has_only_demo_feeds()) {
        where = {"127.0.0.1:7001..7005"};
        print_error("anel {}: there is no ledger here; reading from {}\n", options.command, where.front());
    }
    // Say nothing about the choice, because a script may merge standard error into the messages.
    if (where.empty() && flags.reader) where = {ANEL_TRY(folder_to_change(nullptr, {}))};
    auto chosen = ANEL_TRY(open_source(where, flags.key_file));
    options.searcher = make_searcher(chosen, options.filter, options.selection.last);
    options.source = std::move(chosen.source);
    options.folder = std::move(chosen.folder);
    const auto before = flags.before.value_or(flags.around);
    const auto after = flags.after.value_or(flags.around);
    if (before == 0 && after == 0) return {};
    auto source = ANEL_TRY(open_source(where, flags.key_file)).source;
    if (options.selection.follow) source->await_outages([](const std::string&) {});
    options.context.emplace(std::move(source), before, after);
    return {};
}

int run(ReadFlags& flags) {
    auto options = std::move(flags.options);

    const auto chosen = choose_output(flags, options)
                            .and_then([&] { return choose_fields(flags, options); })
                            .and_then([&] { return choose_messages(flags, options); })
                            .and_then([&] { return check_not_piped(flags, options); })
                            .and_then([&] { return choose_source(flags, options); });
    return chosen ? read_messages(std::move(options)) : fail(options.command, chosen.error());
}

void add_search_options(Command& command, ReadFlags& flags) {
    add_filter_options(command, flags.filter);
    const std::vector<std::string> no_context{"--exec", "-c", "--count-by"};
    command.add("-A", &flags.after, "Also print N messages after each match", "N").excludes = no_context;
    command.add("-B", &flags.before, "Also print N messages before each match", "N").excludes = no_context;
    command.add("-C", &flags.around, "Also print N messages before and after each match", "N").excludes = no_context;
    command.hints = {{"-v -iv -vi --invert-match", "--exclude TEXT or --exclude-client PATTERN"},
                     {"-e -g -F --fixed-strings", "--grep TEXT"},
                     {"-E -P --regexp", "--grep TEXT, and pipe --raw into grep for a regular expression"},
                     {"--ignore-case --case-sensitive", "-i to ignore case"},
                     {"--word-regexp", "-w"},
                     {"--context --after-context --before-context", "-C N, -A N or -B N"},
                     {"-m --max-count", "--count N"},
                     {"-q --quiet", "-c --count 1"},
                     {"-r --reverse --lines --tail", "-n N for the newest messages"},
                     {"-f --follow", "anel watch"},
                     {"-u -t --unit --identifier", "--client PATTERN"},
                     {"-S -U", "--since TIME or --until TIME"},
                     {"-o --output --color", "--short, --raw or --json"}};
}

void add_output_options(Command& command, ReadFlags& flags) {
    command
        .add("-c", &flags.options.only_counts,
             "Print only the number of matches; like grep, exit with 1 if it is 0. A --reader does not move")
        .excludes = {"--exec", "--position"};
    const std::vector<std::string> other_outputs{"-c",           "--short",       "--raw",  "-z",
                                                 "--parse-json", "--show-cursor", "--exec", "--position"};
    command
        .add("--count-by", &flags.count_by,
             "Print the number of messages and bytes for each value of this field, largest first, but days and hours "
             "in order: as a table, or with "
             "--json or --csv",
             "FIELD")
        .excludes = other_outputs;
    auto& csv = command.add("--csv", &flags.csv,
                            "Print these comma-separated fields as CSV: those of JSON events, and @sequence, @time, "
                            "@day, @hour, @client and @sender. With --count-by, give none",
                            "[FIELDS]");
    csv.excludes = other_outputs;
    csv.excludes.emplace_back("--json");
    csv.is_value_optional = true;
    command
        .add("--short", &flags.options.is_short,
             "Print one readable line per message: local time, sequence, sender and text")
        .excludes = {"--raw", "-z", "--json", "--parse-json"};
    command.add("--raw", &flags.raw, "Print raw payloads, each followed by a newline");
    command.add("-z", &flags.nul,
                "Print raw payloads, each followed by NUL, as anel send -z expects; stop at one that contains a NUL");
    command
        .add("--json", &flags.json,
             "Print one JSON object per message: sequence, round, time, node, and message (message_base64 if it is not "
             "UTF-8); for a jsonl ledger, print its lines, which have JSON events in json")
        .excludes = {"--raw", "-z"};
    command
        .add("--parse-json", &flags.parse_json,
             "Like --json, but with JSON payloads as objects in message, also for classic ledgers; other "
             "payloads go in message_text")
        .excludes = {"--raw", "-z"};
    command.add("--show-cursor", &flags.options.show_cursor,
                "Include each message's key and cursor; requires --json or --parse-json");
    command
        .add("--exec", &flags.exec,
             "Pipe each batch to this shell command, and advance the cursor only if it exits with 0. Sets "
             "ANEL_BATCH_FIRST, ANEL_BATCH_LAST and ANEL_BATCH_COUNT. JSON rows get a key for deduplication",
             "COMMAND")
        .excludes = {"--position"};
    command.add("--skip", &flags.skip, "Do not forward the message with this key; repeatable", "KEY").needs = "--exec";
    const auto add_limit = [&](const char* name, const Destination& limit, const char* help) {
        auto& option = command.add(name, limit, help, "N");
        option.show_default = true;
        option.needs = "--exec";
    };
    auto& forward = flags.options.forward;
    add_limit("--batch-messages", &forward.messages_max, "Maximum messages per batch");
    add_limit("--batch-bytes", in_bytes(&forward.bytes_max, 1, 1U << 30U),
              "Maximum bytes per batch; a larger message gets its own batch");
    add_limit("--batch-ms", in_milliseconds(&forward.delay_ms, 0), "Maximum time to wait for a batch to fill");
}

}  // namespace

Command reading_command(const char* name, const char* summary, bool follow) {
    auto flags = std::make_shared<ReadFlags>();
    auto& options = flags->options;
    options.command = name;
    options.selection.follow = follow;
    options.forward.retries = follow;
    Command command{name, summary, [flags] { return run(*flags); }};
    command.typed = &flags->typed;
    add_where_option(command, flags->where);
    command.add("--sequence", &flags->sequence, "Select messages by sequence number", "N|N..M|N..");
    command.add("--since", &flags->period.since,
                std::format("Start at this time, by the ring's clock. Examples: {}", time_forms), "TIME");
    command.add("--until", &flags->period.until,
                "Stop after this minute or second, by the ring's clock; a date means midnight", "TIME");
    add_during_option(command, flags->period);
    command.add("-n", &options.last_messages, "Start with the last N matching messages", "N");
    add_search_options(command, *flags);
    command.add("--offset", in_bytes(&flags->offset, 0, std::uint64_t{1} << 60U),
                "Start at the first message at or after this byte offset", "BYTES");
    auto& from = command.add("--from", &flags->from,
                             std::format("Start at the oldest message, or after the newest (default: {})",
                                         follow ? "end; with --reader or --cursor-file, start" : "start"));
    from.one_of = {"start", "end"};
    from.excludes = {"--sequence", "--since", "--during", "-n", "--offset"};
    command.add("--cursor", &flags->cursor, "Start after this cursor, overriding other options", "CURSOR");
    command
        .add("--cursor-file", &flags->cursor_file,
             "Save the cursor in this file. If it exists, resume from it, overriding other options", "FILE")
        .excludes = {"--cursor"};
    command.add("--reader", &flags->reader,
                "Commit the cursor under this name, so that retention keeps the unread messages, and resume from it. "
                "A cursor, --sequence or --from start moves the name; other starts apply only to a new name",
                "NAME");
    command.add("--count", &options.messages_max, "Stop after this many messages", "N");
    command.add("--rounds", &options.rounds_max, "Stop after this many non-empty rounds", "N");
    if (follow) command.add("--until-end", &flags->until_end, "Stop at the current end of the output, like anel read");
    add_output_options(command, *flags);
    command.add("--position", &options.position, "Print only the oldest and newest sequence, and the end cursor")
        .excludes = {"--reader"};
    add_key_option(command, flags->key_file);
    command.footer =
        "Without FOLDER or HOST:PORT, reads from the feeds in ANEL_FEEDS if that is set.\n"
        "Only durable messages are shown. Without --short, --raw, -z or --json, they appear as in output.txt.\n"
        "A position cannot be saved while messages are printed into a pipe: pass the next program with --exec.\n"
        "Exit codes: 0 all messages were printed, or Ctrl-C was pressed while waiting for more, 1 reading failed\n"
        "or was interrupted (causes include missing or damaged messages, a cursor from a different history, a\n"
        "rejected reader name and a failed --exec), 2 usage error or no ledger, 4 no feed responded. anel watch\n"
        "retries feeds and --exec.\n\n";
    return command;
}

Command read_command() {
    auto command = reading_command("read", "Print messages, filtered by sequence, time, client, field or text", false);
    command.synonyms = {"cat", "grep", "search", "log", "logs"};
    command.footer +=
        "Examples: one message; the last ten minutes from two nodes; new messages since the last run; a word with\n"
        "its neighbors; one user's actions; a month's large refunds; who fills the disk\n"
        "  anel read shared_data --sequence 42 --raw\n"
        "  anel read 127.0.0.1:7001..7002 --since -10m --json\n"
        "  anel read shared_data --cursor-file billing.cursor --raw\n"
        "  anel read shared_data --grep u0012345 -w -C 2 --short\n"
        "  anel read shared_data --where actor=u123 --since yesterday --csv @time,@client,type,order.id\n"
        "  anel read shared_data --where type=refund --where 'cents>80000' --during 2026-12\n"
        "  anel read shared_data --count-by @sender";
    return command;
}

}  // namespace anel::command
