// `anel send`: pushes messages and waits until they are durable.
#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <mutex>

#include "client/client.hpp"
#include "client/command/commands.hpp"
#include "client/command/print_json.hpp"
#include "client/command/sequence_lines.hpp"
#include "client/command/tally.hpp"
#include "common/descriptor.hpp"
#include "common/escape.hpp"
#include "common/lines.hpp"
#include "common/try.hpp"
#include "ring/daemon/clock.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using client::Client;

using std::chrono::steady_clock;

constexpr int exit_refused = 1;
constexpr int exit_unknown = 3;
constexpr std::size_t listed_max = 20;  ///< without --json
constexpr std::size_t shown_bytes = 60;

struct SendOptions {
    std::vector<std::string> messages;
    std::string file;
    std::uint64_t count = 1;
    std::string id;
    std::optional<Timestamp> timestamp;
    std::string nodes;
    std::string key_file;
    std::size_t first_node = 0;
    std::string outbox;
    double retry_for_s = 30;
    bool new_ring = false;
    bool stay = false;
    bool split_at_nul = false;
    bool sequences = false;
    bool json = false;
    bool quiet = false;
};

class Sender {
public:
    /// @param lines  null without --sequences
    Sender(const SendOptions& options, Client& client, Tally& tally, SequenceLines* lines)
        : options_{options},
          client_{client},
          tally_{tally},
          lines_{lines},
          terminal_{isatty(STDERR_FILENO) == 1 && !options.json && !options.sequences} {}

    /// @return false: it gave up.
    bool push(std::span<const std::string_view> messages) {
        while (!messages.empty()) {
            tally_.pushing(messages);
            const auto taken = client_.post(messages, options_.timestamp.value_or(moment_now().wall_us));
            const auto count = taken ? taken->count() : 0;
            tally_.take_back(messages.size() - count);
            messages = messages.subspan(count);
            if (taken) {
                if (lines_) lines_->taken(*taken);
                last_push_ = steady_clock::now();
                continue;
            }
            if (taken.error().code == "would_block") {
                if (wait_for_room()) continue;
                for (const auto message : messages) not_taken(message, {"closed", "not sent"});
                return false;
            }
            not_taken(messages.front(), taken.error());
            if (taken.error().code != "too_large") return false;
            messages = messages.subspan(1);
        }
        show_progress();
        return true;
    }

    /// While there is no room, nothing more should be read. The outbox keeps a message that was posted, but a line that
    /// was only read would be lost if this program were killed.
    /// @return false: it gave up.
    bool wait_for_room() {
        while (!client_.wait_for_room(100ms)) {
            if (given_up()) return false;
            show_progress();
        }
        return true;
    }

    [[nodiscard]] bool has_ended() const { return signalled() || client_.ended(); }

    /// Prints the lines of --sequences that are due.
    void print_sequences() {
        const auto text = lines_ ? lines_->take() : std::string{};
        if (text.empty()) return;
        std::fputs(text.c_str(), stdout);
        std::fflush(stdout);
    }
    /// How long to wait for input. Not for long while a sequence is to come: the next input may depend on it.
    [[nodiscard]] int poll_ms() const { return lines_ && lines_->waits() ? 5 : 250; }

    void finish() {
        // Time without progress counts from the last push at the earliest.
        while (!client_.flush(100ms) && !given_up()) show_progress();
        if (last_shown_ > begun_) fmt::print(stderr, "\r\x1b[K");
    }

private:
    void not_taken(std::string_view message, const Refused& refused) {
        tally_.not_taken(message, refused);
        if (lines_) lines_->not_taken();
    }
    bool given_up() {
        if (signalled()) return true;
        const auto since =
            std::chrono::duration<double>(steady_clock::now() - std::max(tally_.last_progress(), last_push_));
        return since.count() >= options_.retry_for_s;
    }
    void show_progress() {
        print_sequences();
        const auto now = steady_clock::now();
        if (!terminal_ || now - begun_ < 500ms || now - last_shown_ < 100ms) return;
        last_shown_ = now;
        const auto trouble = client_.trouble();
        fmt::print(stderr, "\r\x1b[K{} durable, {} under way{}{}", tally_.durable(), client_.unsettled(),
                   trouble.empty() ? "" : ": ", trouble);
        std::fflush(stderr);
    }

    const SendOptions& options_;
    Client& client_;
    Tally& tally_;
    SequenceLines* lines_;
    bool terminal_;
    steady_clock::time_point begun_ = steady_clock::now();
    steady_clock::time_point last_push_ = begun_;
    steady_clock::time_point last_shown_ = begun_;
};

/// Pushes lines as they come: all that one read brings, so that no line waits for the next.
/// @param separator  ends a line. Every other byte is part of the message
/// @return false: nothing more can be pushed. An error: the file could not be read to its end.
Result<bool> push_lines(int file, std::string_view name, char separator, Sender& sender) {
    constexpr std::size_t chunk_bytes = 64 * 1024;
    std::vector<char> chunk(chunk_bytes);
    std::string text;  // read, and not pushed yet
    std::vector<std::string_view> lines;
    while (sender.wait_for_room() && !sender.has_ended()) {
        pollfd readable{file, POLLIN, 0};
        const int ready = ::poll(&readable, 1, sender.poll_ms());
        sender.print_sequences();
        if (ready <= 0) continue;
        const auto got = ::read(file, chunk.data(), chunk.size());
        if (got < 0 && (errno == EINTR || errno == EAGAIN)) continue;
        if (got < 0) {
            return failure(ErrorCode::io_failed,
                           fmt::format("{}: cannot be read to its end: {}", name, std::strerror(errno)));
        }
        if (got == 0 && text.empty()) return !sender.has_ended();
        // The end of the file also ends its last line.
        const auto fresh =
            got == 0 ? std::string_view{&separator, 1} : std::string_view{chunk.data(), static_cast<std::size_t>(got)};
        text += fresh;
        if (fresh.find(separator) == fresh.npos) continue;
        const auto whole_bytes = text.rfind(separator) + 1;
        lines.clear();
        for (std::string_view rest{text.data(), whole_bytes}; !rest.empty();)
            lines.push_back(take_until(separator, rest));
        if (!sender.push(lines)) return false;
        text.erase(0, whole_bytes);
    }
    return false;
}

Result<void> push_all(const SendOptions& options, const Descriptor& file, Sender& sender) {
    const auto stopped = failure(ErrorCode::io_failed, "stopped before the end of the input; the rest was not sent");
    const char separator = options.split_at_nul ? '\0' : '\n';
    for (std::uint64_t turn = 0; turn < options.count; ++turn) {
        for (const std::string_view message : options.messages) {
            if (signalled()) return stopped;
            const auto going = message == "-" ? push_lines(STDIN_FILENO, "standard input", separator, sender)
                                              : sender.push({&message, 1});
            if (!ANEL_TRY(going)) return stopped;
        }
        if (file.valid()) {
            ::lseek(file.get(), 0, SEEK_SET);
            if (!ANEL_TRY(push_lines(file.get(), "--file " + options.file, separator, sender))) return stopped;
        }
    }
    return {};
}

/// The beginning of a message, in one printable line whatever its bytes are.
std::string shown(std::string_view text) {
    std::string line;
    append_escaped(line, text.substr(0, shown_bytes));
    return text.size() <= shown_bytes ? line : line + "...";
}

nlohmann::json failed_as_json(const std::vector<Failed>& list) {
    auto out = nlohmann::json::array();
    for (const auto& one : list) {
        out.push_back({{"message", one.message}, {"text", one.text}, {"why", one.why}});
    }
    return out;
}

nlohmann::json lost_as_json(const std::vector<client::Lost>& list) {
    auto out = nlohmann::json::array();
    for (const auto& one : list) {
        const auto first = one.first ? nlohmann::json(one.first->value) : nlohmann::json();
        out.push_back({{"first_sequence", first}, {"last_sequence", one.last.value}, {"why", one.text}});
    }
    return out;
}

void print_list(const char* what, const std::vector<Failed>& list) {
    for (std::size_t index = 0; index < std::min(list.size(), listed_max); ++index) {
        const auto& one = list[index];
        const auto number = one.message == 0 ? std::string{"not sent"} : fmt::format("message {}", one.message);
        fmt::print(stderr, "{}: {}: '{}': {}\n", what, number, shown(one.text), one.why);
    }
    if (list.size() > listed_max) {
        fmt::print(stderr, "{}: and {} more up to message {}; --json lists all\n", what, list.size() - listed_max,
                   list.back().message);
    }
}

/// Prints what to do about messages that are not durable. Each hint is printed once.
void print_advice(const SendOptions& options, const Client& client, const Tally::Result& result) {
    const auto any_begins_with = [&](std::string_view code) {
        const auto begins = [&](const Failed& one) { return one.why.starts_with(code); };
        return std::any_of(result.refused.begin(), result.refused.end(), begins) ||
               std::any_of(result.kept.begin(), result.kept.end(), begins) ||
               (options.outbox.empty() && std::any_of(result.unknown.begin(), result.unknown.end(), begins));
    };
    const auto advise = [](bool applies, std::string_view text) {
        if (applies) fmt::print(stderr, "what to do: {}\n", text);
    };
    advise(any_begins_with("conflict"), fmt::format("another process is pushing under client id '{}'. Run one at a "
                                                    "time, or give each its own --id and --outbox",
                                                    client.client_id()));
    advise(any_begins_with("session_retired"),
           fmt::format("the ring has forgotten client id '{}', which was idle for too long. Send again",
                       client.client_id()));
    advise(any_begins_with("other_ledger"),
           options.outbox.empty()
               ? "check --nodes, and that your ring runs: anel status"
               : fmt::format("check --nodes, and that your ring runs. If the outbox is meant to continue in the other "
                             "ring, run once: anel send --outbox {} --new-ring --nodes {}",
                             options.outbox, options.nodes));
    advise(!result.lost.empty(),
           "search output.txt for what the ring still has, and send the others again. anel read does not show text "
           "that anel repair --adopt has accepted");
    advise(result.lost.empty() && any_begins_with("other_history"),
           "one node lacks messages that were acked, and another one did not answer: start that one, or take it out "
           "of --nodes, or wait for it with --retry-for 30");
    advise(any_begins_with("too_many_sessions"), "wait, or raise ANEL_SESSIONS on all nodes");
    advise(any_begins_with("no_ring") || any_begins_with("shutting_down"),
           "anel status and anel doctor show why the nodes cannot form a ring");
    advise(any_begins_with("disk_full"), "make room on the disk of the data folder; the ring resumes by itself");
    advise(any_begins_with("ledger_away"), "check the servers in ANEL_LEDGER; the ring resumes by itself");
    advise(any_begins_with("wrong_name"), "leave --id out, or use one that the key allows; anel key list shows them");
    advise(any_begins_with("busy"),
           "the ring is overloaded, or your key has a rate limit; try again with a longer --retry-for");
    advise(!result.unknown.empty(),
           "check which messages of unknown outcome are in output.txt, and send the others again");
    if (!result.unknown.empty() && !options.outbox.empty()) {
        fmt::print(stderr, "{}.unknown has all of them, one per line\n", options.outbox);
    }
    advise(!result.kept.empty(),
           fmt::format("run anel send --outbox {} again: it sends what is kept, exactly once", options.outbox));
}

int report(const SendOptions& options, const Client& client, const Tally::Result& result, double seconds) {
    const auto& [sequence, round] = result.last;
    if (options.json) {
        const nlohmann::json summary{{"client_id", client.client_id()},
                                     {"instance", client.instance().value},
                                     {"durable", result.durable},
                                     {"restored", result.restored},
                                     {"last_sequence", sequence ? nlohmann::json(sequence->value) : nlohmann::json()},
                                     {"last_round", round.value},
                                     {"refused", failed_as_json(result.refused)},
                                     {"unknown", failed_as_json(result.unknown)},
                                     {"kept", failed_as_json(result.kept)},
                                     {"lost", lost_as_json(result.lost)},
                                     {"seconds", seconds}};
        print_json_line(summary);
    } else {
        if (!options.quiet && !options.sequences && result.durable > 0) {
            const auto last = sequence ? fmt::format("sequence {} in round {}", sequence->value, round.value)
                                       : std::string{"an unknown sequence"};
            fmt::print("{} durable, the last with {}, after {:.3f} s\n", result.durable, last, seconds);
        }
        print_list("refused", result.refused);
        print_list("outcome unknown", result.unknown);
        print_list("kept", result.kept);
        print_advice(options, client, result);
    }
    if (!result.unknown.empty() || !result.kept.empty() || !result.lost.empty()) return exit_unknown;
    return result.refused.empty() ? exit_success : exit_refused;
}

int run(const SendOptions& options) {
    if (options.messages.empty() && options.file.empty() && options.outbox.empty()) {
        return fail("send", "nothing to send; give messages as arguments, - for lines of standard input, or --file",
                    exit_usage);
    }
    const Descriptor file{options.file.empty() ? -1 : ::open(options.file.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!options.file.empty() && !file.valid()) {
        return fail("send", fmt::format("--file {}: cannot be read", options.file), exit_usage);
    }
    const bool read_once =
        std::ranges::count(options.messages, "-") > 0 || (file.valid() && ::lseek(file.get(), 0, SEEK_SET) < 0);
    if (options.count > 1 && read_once) {
        return fail("send", "--count: standard input or a pipe is read only once; name a file with --file", exit_usage);
    }
    auto nodes = client::parse_nodes(options.nodes);
    if (!nodes) return fail("send", "--nodes: " + nodes.error().text, exit_usage);
    client::Options wanted{.nodes = std::move(*nodes), .client_id = options.id};
    wanted.first_node = options.first_node;
    wanted.stay = options.stay;
    if (!options.key_file.empty()) wanted.key_file = options.key_file;
    wanted.when_full = client::WhenFull::refuse;
    if (!options.outbox.empty()) wanted.outbox_file = options.outbox;
    wanted.new_ring = options.new_ring;
    std::unique_ptr<Tally> tally;
    std::unique_ptr<SequenceLines> lines;
    std::mutex starting;  // outcomes wait until the tally has been made
    std::unique_lock lock{starting};
    wanted.on_settled = [&](const Settled& settled) {
        const std::lock_guard wait{starting};
        tally->settled(settled);
        if (lines) lines->settled(settled);
    };
    wanted.on_lost = [&](const client::Lost& lost) {
        const std::lock_guard wait{starting};
        tally->lost(lost);
        // At once, because the input may never end.
        std::fputs(fmt::format("lost: {}\n", lost.text).c_str(), stderr);
    };
    catch_signals();
    const auto begun = steady_clock::now();
    auto started = Client::start(std::move(wanted));
    if (!started) return fail("send", started.error().text, exit_usage);
    auto& client = **started;
    tally = std::make_unique<Tally>(client.restored());
    if (options.sequences) lines = std::make_unique<SequenceLines>(client.restored());
    lock.unlock();

    Sender sender{options, client, *tally, lines.get()};
    const auto pushed = push_all(options, file, sender);
    sender.finish();
    const std::chrono::duration<double> took = steady_clock::now() - begun;
    // Nobody will use a random client id again, so the ledger may forget its session. It does not matter if the bye
    // comes too late.
    const bool leave = options.id.empty() && options.outbox.empty() && client.unsettled() == 0 && !signalled();
    (void)client.close(leave ? 2s : 0s, leave ? client::Farewell::bye : client::Farewell::keep);
    sender.print_sequences();
    const int exit_code = report(options, client, tally->result(), took.count());
    return pushed ? exit_code : fail("send", pushed.error().text, std::max(exit_code, exit_refused));
}

}  // namespace

Command send_command() {
    auto options = std::make_shared<SendOptions>();
    Command command{"send", "Push messages and wait until they are durable", [options] { return run(*options); }};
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
