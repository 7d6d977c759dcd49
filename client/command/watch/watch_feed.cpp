// `anel watch tcp://...`: shows the output from the feeds of nodes. It asks one node at a time, and turns to the next
// if that one fails.
#include <fmt/format.h>

#include <array>
#include <cerrno>

#include "client/command/commands.hpp"
#include "client/command/watch/feed_cursor.hpp"
#include "client/command/watch/last_rounds.hpp"
#include "client/command/watch/watch.hpp"
#include "client/dealer.hpp"
#include "client/resolver.hpp"
#include "common/lines.hpp"
#include "common/try.hpp"

namespace anel::command {
namespace {

using namespace std::chrono_literals;

constexpr int exit_no_answer = 4;
/// How long a node may take to answer. A live node answers within one heartbeat.
constexpr std::chrono::milliseconds answer_timeout = 3 * feed_heartbeat;
constexpr auto pause_after_all_failed = 500ms;

/// Nodes send no heartbeats to readers. The reader sends them, so that a node notices when it is frozen.
void set_heartbeats(zmq::socket_t& socket) {
    constexpr int every_ms = 5000;
    constexpr int silence_ms_max = 20'000;
    socket.set(zmq::sockopt::heartbeat_ivl, every_ms);
    socket.set(zmq::sockopt::heartbeat_timeout, silence_ms_max);
    socket.set(zmq::sockopt::heartbeat_ttl, silence_ms_max);
}

class FeedWatch {
public:
    FeedWatch(const WatchOptions& options, std::vector<Endpoint> addresses, std::optional<client::Key> key)
        : options_{options},
          addresses_{std::move(addresses)},
          dealer_{context_, std::move(key)},
          cursor_{options.position ? std::nullopt : options.offset, options.ledger,
                  options.from == "start" && !options.position ? FeedCursor::Start::oldest : FeedCursor::Start::end},
          printer_{options.print} {}

    int run() {
        if (!cursor_.offset() && !next()) return exit_code_;
        if (options_.position) {
            fmt::print("{} {} {}\n", cursor_.ledger(), cursor_.end(), cursor_.round().value);
            return exit_success;
        }
        if (const auto rounds = parse_number(options_.from); rounds && !go_back(*rounds)) return exit_code_;
        std::optional<std::uint64_t> target;
        while (auto bytes = next()) {
            if (!target) target = cursor_.end();
            if (!printer_.print(*bytes)) return exit_success;
            if (printer_.may_be_done() && cursor_.offset() == cursor_.end()) return exit_success;
            if (options_.until_end && *cursor_.offset() >= *target) return exit_success;
        }
        return exit_code_;
    }

private:
    /// The next bytes at the cursor, valid until the next call; empty: none came. None: stop, with exit_code_.
    std::optional<std::string_view> next() {
        while (!signalled()) {
            const auto answer = ask();
            const auto verdict = answer ? cursor_.judge(*answer) : FeedCursor::GoElsewhere{answer.error().text};
            if (const auto* good = std::get_if<FeedCursor::GoOn>(&verdict)) {
                failures_ = 0;
                return good->bytes;
            }
            if (const auto* over = std::get_if<FeedCursor::GiveUp>(&verdict)) {
                exit_code_ = fail("watch", over->why, exit_incomplete);
                break;
            }
            if (!change_node(std::get<FeedCursor::GoElsewhere>(verdict).why)) break;
        }
        return std::nullopt;
    }

    /// Sends the cursor's request to the current node, and waits for the answer.
    Result<FeedAnswer> ask() {
        try {
            if (!dealer_.is_open()) {
                const auto address = options_.key_file.empty() ? addresses_[at_] : encrypted(addresses_[at_]);
                dealer_.open(ANEL_TRY(address.and_then(client::resolve_now)), set_heartbeats);
            }
            const auto frame = encode(cursor_.request());
            (void)dealer_.socket().send(zmq::buffer(frame.data(), frame.size()), zmq::send_flags::dontwait);
        } catch (const zmq::error_t& error) {
            return failure(ErrorCode::unreachable, error.what());
        }
        ANEL_TRY(receive());
        return decode_feed_answer({received_.data<std::byte>(), received_.size()});
    }

    /// Waits until there is an answer in received_, the connection is gone, or the time is up.
    Result<void> receive() {
        const auto until = std::chrono::steady_clock::now() + answer_timeout;
        while (!signalled() && std::chrono::steady_clock::now() <= until) {
            std::array<zmq::pollitem_t, 2> items{
                {{dealer_.socket().handle(), 0, ZMQ_POLLIN, 0}, {dealer_.monitor().handle(), 0, ZMQ_POLLIN, 0}}};
            try {
                zmq::poll(items, 100ms);
                // An answer that came before the connection dropped still counts.
                if (dealer_.socket().recv(received_, zmq::recv_flags::dontwait)) return {};
                while (const auto event = dealer_.next_event()) {
                    const auto* gone = std::get_if<client::Dealer::Gone>(&*event);
                    if (gone != nullptr) return failure(ErrorCode::unreachable, gone->why);
                }
            } catch (const zmq::error_t& error) {
                if (error.num() != EINTR) return failure(ErrorCode::unreachable, error.what());
            }
        }
        return failure(ErrorCode::unreachable, "it does not answer");
    }

    /// Turns to the next node. When all have failed, a command that only wants the existing output gives up. One that
    /// follows new output says so once, and keeps trying. @return false: stop.
    bool change_node(const std::string& why) {
        const auto trouble = fmt::format("{}:{}: {}", addresses_[at_].host, addresses_[at_].port, why);
        dealer_.close();
        at_ = (at_ + 1) % addresses_.size();
        if (++failures_ % addresses_.size() == 0) sleep_for(pause_after_all_failed);
        if (signalled()) return false;
        if (failures_ != addresses_.size()) return true;
        if (options_.until_end || options_.position) {
            exit_code_ = fail("watch", "no node answers; the last one: " + trouble, exit_no_answer);
            return false;
        }
        fmt::print(stderr, "anel watch: no node answers, still trying; the last one: {}\n", trouble);
        return true;
    }

    bool go_back(std::uint64_t rounds) {
        const auto begin =
            offset_of_last_rounds(cursor_.begin(), cursor_.end(), rounds,
                                  [&](std::uint64_t from, std::size_t bytes) { return read(from, bytes); });
        if (begin) cursor_.seek(*begin);
        return begin.has_value();
    }

    std::optional<std::string> read(std::uint64_t begin, std::size_t bytes) {
        std::string text;
        cursor_.seek(begin);
        while (text.size() < bytes) {
            const auto more = next();
            if (!more) return std::nullopt;
            text.append(more->substr(0, bytes - text.size()));
        }
        return text;
    }

    const WatchOptions& options_;
    std::vector<Endpoint> addresses_;
    std::size_t at_ = 0;        ///< the current node
    std::size_t failures_ = 0;  ///< since the last useful answer
    zmq::context_t context_{1};
    client::Dealer dealer_;
    zmq::message_t received_;
    FeedCursor cursor_;
    Printer printer_;
    int exit_code_ = exit_success;
};

}  // namespace

int watch_feed(const WatchOptions& options) {
    std::optional<client::Key> key;
    if (!options.key_file.empty()) {
        auto read = client::read_key(options.key_file);
        if (!read) return fail("watch", read.error().text, exit_usage);
        key = std::move(*read);
    }
    std::vector<Endpoint> addresses;
    for (const auto& text : options.where) {
        auto address = client::parse_address(text.starts_with(feed_scheme) ? text.substr(feed_scheme.size()) : "");
        if (!address) {
            return fail("watch", fmt::format("{}: allowed: one folder or file, or tcp://host:port of each feed", text),
                        exit_usage);
        }
        addresses.push_back(std::move(*address));
    }
    catch_signals();
    return FeedWatch{options, std::move(addresses), std::move(key)}.run();
}

}  // namespace anel::command
