// Implements `anel send` without --resume or --follow. This mode keeps no state, and always sends the entire input.
#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <format>

#include "anel/client.hpp"
#include "client/src/keyed_push.hpp"
#include "common/base/print_error.hpp"
#include "common/base/try.hpp"
#include "common/hash/sha256.hpp"
#include "common/os/clock.hpp"
#include "common/protocol/limits.hpp"
#include "common/text/lines.hpp"
#include "programs/anel/send/ack_timeout.hpp"
#include "programs/anel/send/options.hpp"
#include "programs/anel/send/summary.hpp"
#include "programs/anel/send/tally.hpp"
#include "programs/anel/send/unpacked_input.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;
using client::Client;
using client::Code;

using std::chrono::steady_clock;

/// A single message gets the same fingerprint as plain text and the gateway's /message, so each can repeat the others.
std::string fingerprint_of(const std::vector<std::string>& messages) {
    if (messages.size() == 1) return "";
    std::string hashes;
    for (const auto& message : messages) hashes += hash_bytes(sha256({message}));
    return "arguments" + hash_bytes(sha256({hashes}));
}

/// Turns the outcome of the only keyed push into that of its messages.
Settled for_each_message(Settled push, std::size_t messages) {
    push.last = {messages};
    if (push.sequences.size() != messages) push.sequences.clear();
    return push;
}

class PlainSender {
public:
    PlainSender(const SendOptions& options, Client& client, Tally& tally, AckTimeout timeout)
        : options_{options},
          client_{client},
          tally_{tally},
          timeout_{timeout},
          terminal_{isatty(STDERR_FILENO) == 1 && !options.json && !options.sequences} {}

    /// Returns false if the sender gave up.
    bool push(std::span<const std::string_view> messages) {
        while (!messages.empty()) {
            const auto taken = client_.post(messages, options_.timestamp.value_or(moment_now().wall_us));
            if (taken) {
                tally_.taken(messages.first(taken->count()));
                messages = messages.subspan(taken->count());
                last_push_ = steady_clock::now();
                continue;
            }
            if (taken.error().code == Code::would_block) {
                if (wait_for_capacity()) continue;
                for (const auto message : messages) tally_.not_taken(message, {Code::closed, "not sent"});
                return false;
            }
            tally_.not_taken(messages.front(), taken.error());
            if (taken.error().code != Code::too_large) return false;
            messages = messages.subspan(1);
        }
        show_progress();
        return true;
    }

    /// Pushes all message arguments under their idempotency key.
    void push_keyed() {
        const std::vector<std::string_view> messages{options_.messages.begin(), options_.messages.end()};
        const auto fingerprint = fingerprint_of(options_.messages);
        const auto taken = post_keyed(client_, {"", *options_.idempotency_key, 0, fingerprint}, messages,
                                      options_.timestamp.value_or(moment_now().wall_us));
        if (taken) return tally_.taken(messages);
        for (const auto message : messages) tally_.not_taken(message, taken.error());
    }

    /// Returns false if the sender gave up.
    bool wait_for_capacity() {
        while (!client_.wait_for_capacity(100ms)) {
            if (given_up()) return false;
            show_progress();
        }
        return true;
    }

    /// Waits for a node to report the message size limit. Returns nothing if the sender gave up.
    std::optional<std::size_t> message_limit() {
        last_push_ = steady_clock::now();
        while (client_.max_message_bytes() == SIZE_MAX) {
            if (given_up() || client_.ended()) return std::nullopt;
            sleep_for(10ms);
        }
        return client_.max_message_bytes();
    }
    /// Records an oversized message, given its first bytes and its total size.
    void refuse_as_too_large(std::string_view beginning, std::uint64_t bytes, std::size_t limit) {
        tally_.not_taken(beginning,
                         {Code::too_large, std::format("the message has {} bytes; the limit is {}", bytes, limit)});
    }

    [[nodiscard]] bool has_ended() const { return signalled() || client_.ended(); }

    /// Prints any --sequences output that is ready.
    void print_sequences() {
        const auto text = tally_.take_lines();
        if (text.empty()) return;
        std::fputs(text.c_str(), stdout);
        std::fflush(stdout);
    }
    /// Returns how long to wait for input. The wait is short while --sequences output is pending, because the calling
    /// program may be waiting for that output before it writes more input. With nothing in flight, the timeout only
    /// serves to catch a signal that arrived just before the wait.
    [[nodiscard]] int poll_ms() const { return tally_.owes_lines() ? 5 : client_.unsettled() > 0 ? 250 : 2000; }

    void finish() {
        // The timeout runs from the last push or the last outcome, whichever is later.
        while (!client_.flush(100ms) && !given_up()) show_progress();
        if (last_shown_ > begun_) print_error("\r\x1b[K");
    }

private:
    bool given_up() {
        // Messages leave only after the welcome, which brings the size limit. In a slow ring, it takes a lap of its own.
        if (!is_welcomed_ && client_.max_message_bytes() != SIZE_MAX) {
            is_welcomed_ = true;
            last_push_ = steady_clock::now();
        }
        return signalled() || timeout_.has_expired(std::max(tally_.last_progress(), last_push_));
    }
    void show_progress() {
        print_sequences();
        const auto now = steady_clock::now();
        if (!terminal_ || now - begun_ < 500ms || now - last_shown_ < 100ms) return;
        last_shown_ = now;
        const auto error = client_.last_error();
        print_error("\r\x1b[K{} stored, {} in flight{}{}", tally_.durable(), client_.unsettled(), error ? ": " : "",
                    error ? to_text(*error) : "");
        std::fflush(stderr);
    }

    const SendOptions& options_;
    Client& client_;
    Tally& tally_;
    AckTimeout timeout_;
    bool terminal_;
    bool is_welcomed_ = false;
    steady_clock::time_point begun_ = steady_clock::now();
    steady_clock::time_point last_push_ = begun_;
    steady_clock::time_point last_shown_ = begun_;
};

/// Pushes the complete lines from each read immediately, without waiting for more input.
/// @param separator  the line terminator. With a line feed, the input is text; with NUL, all other bytes are kept.
/// @return false if the sender gave up, or an error if the file could not be read
Result<bool> push_lines(const File& file, const std::string& name, char separator, PlainSender& sender) {
    const bool is_text = separator == '\n';
    TextInput input{ANEL_TRY(UnpackedInput::of_input(file, name, is_text)), name, is_text};
    std::string text;  // data that has been read but not pushed
    std::vector<std::string_view> lines;
    std::optional<std::size_t> limit;  // the ring's size limit, fetched when a long line appears
    std::uint64_t dropped = 0;         // bytes of the current line beyond the limit
    bool ends_with_cr = false;         // the current line so far; that byte does not count if a line feed follows
    while (sender.wait_for_capacity() && !sender.has_ended()) {
        auto fresh = ANEL_TRY(input.read(std::chrono::milliseconds{sender.poll_ms()}));
        sender.print_sequences();
        if (input.at_end() && text.empty()) return !sender.has_ended();
        if (input.at_end()) {
            if (is_text && lines.empty() && without_cr(text).find('\r') != text.npos)
                print_send_notice(name + " has carriage returns but no line feed, so it is sent as one message");
            fresh = is_text ? "\r\n" : std::string_view{&separator, 1};  // the end of the file also ends its last line
        }
        if (fresh.empty()) continue;
        const auto more = std::min(fresh.find(separator), fresh.size());
        if (more > 0) ends_with_cr = is_text && fresh[more - 1] == '\r';
        const auto line_bytes = text.size() + dropped + more - (ends_with_cr ? 1 : 0);
        if (!limit && line_bytes > limits::ClientLimits{}.message_bytes) {
            limit = sender.message_limit();
            if (!limit) return false;
        }
        if (limit && line_bytes > *limit) {
            text += fresh.substr(0, more);
            text.resize(*limit);
            dropped = line_bytes + (ends_with_cr ? 1 : 0) - *limit;
            if (more == fresh.size()) continue;
            sender.refuse_as_too_large(text, line_bytes, *limit);
            text.clear();
            dropped = 0;
            fresh.remove_prefix(more + 1);
        }
        text += fresh;
        ends_with_cr = is_text && text.ends_with('\r');
        if (fresh.find(separator) == fresh.npos) continue;
        const auto whole_bytes = text.rfind(separator) + 1;
        lines.clear();
        std::string_view rest{text.data(), whole_bytes};
        if (is_text) warn_unless_utf8(rest, name);
        while (!rest.empty())
            lines.push_back(is_text ? without_cr(take_until('\n', rest)) : take_until(separator, rest));
        if (!sender.push(lines)) return false;
        text.erase(0, whole_bytes);
    }
    return false;
}

Result<void> push_all(const SendOptions& options, const File& file, PlainSender& sender) {
    if (options.idempotency_key) {
        sender.push_keyed();
        return {};
    }
    const auto stopped = failure(ErrorCode::io_failed, "stopped before the end of the input; the rest was not sent");
    const char separator = options.separator();
    const auto input = std::ranges::count(options.messages, "-") > 0 ? ANEL_TRY(File::standard_input()) : File{};
    for (std::uint64_t turn = 0; turn < options.repeat; ++turn) {
        for (const std::string_view message : options.messages) {
            if (signalled()) return stopped;
            const auto going =
                message == "-" ? push_lines(input, "standard input", separator, sender) : sender.push({&message, 1});
            if (!ANEL_TRY(going)) return stopped;
        }
        if (file.valid()) {
            ::lseek(file.fd(), 0, SEEK_SET);
            if (!ANEL_TRY(push_lines(file, "--file " + options.file, separator, sender))) return stopped;
        }
    }
    return {};
}

}  // namespace

Result<int> send_plainly(const SendOptions& options) {
    if (options.messages.empty() && options.file.empty()) {
        return fail("send", "nothing to send; pass messages as arguments, - for lines of standard input, or --file",
                    exit_usage);
    }
    const auto opened = options.file.empty() ? File{} : File::open_input(options.file);
    if (!opened)
        return fail("send", std::format("--file {}: cannot be read: {}", options.file, reason_of(opened.error())),
                    exit_usage);
    const File& file = *opened;
    const bool reads_stdin = std::ranges::count(options.messages, "-") > 0;
    const bool is_keyed = options.idempotency_key.has_value();
    if (is_keyed && reads_stdin)
        return fail("send", "--idempotency-key covers only message arguments; for standard input, use --resume",
                    exit_usage);
    if (is_keyed &&
        (options.idempotency_key->empty() || options.idempotency_key->size() > limits::idempotency_key_bytes_max))
        return fail("send", "--idempotency-key must have 1 to 255 bytes", exit_usage);
    const bool read_once = reads_stdin || (file.valid() && ::lseek(file.fd(), 0, SEEK_SET) < 0);
    if (options.repeat > 1 && read_once) {
        return fail("send", "--repeat: standard input or a pipe can be read only once; pass a regular file with --file",
                    exit_usage);
    }
    auto wanted = ANEL_TRY(client_options(options));
    Tally tally;
    tally.lists_sequences = options.sequences;
    wanted.on_settled = [&](const Settled& settled) {
        if (is_keyed) tally.settled(for_each_message(settled, options.messages.size()));
        else tally.settled(settled);
    };
    wanted.on_lost = [&](const client::Lost& lost) { tally.lost(lost); };
    catch_signals();
    const auto begun = steady_clock::now();
    auto started = Client::open(std::move(wanted));
    if (!started) return fail("send", started.error().text, exit_usage);
    auto& client = *started;

    PlainSender sender{options, client, tally, {options, reads_stdin ? STDIN_FILENO : file.fd()}};
    const auto pushed = push_all(options, file, sender);
    sender.finish();
    const std::chrono::duration<double> took = steady_clock::now() - begun;
    // A random client id is never reused, so ask the ring to drop its session. It is harmless if this request times
    // out.
    const bool leave = options.id.empty() && client.unsettled() == 0 && !signalled();
    const auto ended = client.ended();  // before close(), which also ends the client
    (void)client.close(leave ? 2s : 0s, leave ? client::OnClose::end_session : client::OnClose::keep_session);
    sender.print_sequences();
    auto result = tally.result();
    result.is_repeat = is_keyed && result.durable > 0 && precedes_session(client, result.last);
    const int exit_code = print_send_summary(options, client, result, took.count());
    if (!pushed && ended && exit_code == exit_success)  // no message has failed, so the summary does not say why
        return fail("send", to_text(*ended) + "; the rest of the input was not sent", exit_send_refused);
    return pushed ? exit_code : fail("send", pushed.error(), std::max(exit_code, exit_send_refused));
}

}  // namespace anel::command
