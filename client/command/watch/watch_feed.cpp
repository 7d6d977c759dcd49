#include "client/command/watch/watch_feed.hpp"

#include <fmt/format.h>

#include "client/command/commands.hpp"
#include "client/command/watch/feed_cursor.hpp"
#include "client/command/watch/feed_link.hpp"
#include "client/command/watch/last_rounds.hpp"
#include "common/lines.hpp"

namespace anel::command {
namespace {

constexpr std::string_view scheme = "tcp://";
constexpr int exit_other_ledger = 1;
constexpr int exit_no_answer = 4;

class FeedWatch {
public:
    FeedWatch(const WatchFeedOptions& options, std::vector<Endpoint> addresses, std::optional<client::Key> key)
        : options_{options},
          link_{std::move(addresses), std::move(key), signalled},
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
    /// The next bytes at the cursor; empty: none came. None: it is over, and exit_code_ says why.
    std::optional<std::string_view> next() {
        while (!signalled()) {
            answer_ = link_.ask(cursor_.request());
            if (!answer_) {
                if (!may_go_on()) return std::nullopt;
                continue;
            }
            const auto verdict = cursor_.judge(*answer_);
            if (const auto* bytes = std::get_if<FeedCursor::GoOn>(&verdict)) {
                link_.stay();
                said_ = false;
                return bytes->bytes;
            }
            if (const auto* over = std::get_if<FeedCursor::GiveUp>(&verdict)) {
                exit_code_ = fail("watch", over->why, exit_other_ledger);
                return std::nullopt;
            }
            link_.leave(std::get<FeedCursor::GoElsewhere>(verdict).why);
            if (!may_go_on()) return std::nullopt;
        }
        return std::nullopt;
    }

    /// Whether to go on when no node answers. A command that shows new output waits for ever, and says so once. A
    /// command that only wants what is there gives up.
    bool may_go_on() {
        if (signalled()) return false;
        if (!link_.tried_all()) return true;
        if (options_.until_end || options_.position) {
            exit_code_ =
                fail("watch", fmt::format("no node answers; the last one: {}", link_.trouble()), exit_no_answer);
            return false;
        }
        if (!said_)
            fmt::print(stderr, "anel watch: no node answers, still trying; the last one: {}\n", link_.trouble());
        said_ = true;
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

    const WatchFeedOptions& options_;
    FeedLink link_;
    FeedCursor cursor_;
    Printer printer_;
    std::optional<FeedAnswer> answer_;  ///< the bytes that were returned last are in it and in the link's message
    bool said_ = false;
    int exit_code_ = exit_success;
};

}  // namespace

bool is_feed_address(const std::string& text) { return text.starts_with(scheme); }

int watch_feed(const WatchFeedOptions& options) {
    std::optional<client::Key> key;
    if (!options.key_file.empty()) {
        auto read = client::read_key(options.key_file);
        if (!read) return fail("watch", read.error().text, exit_usage);
        key = std::move(*read);
    }
    std::vector<Endpoint> addresses;
    for (const auto& text : options.addresses) {
        auto address = is_feed_address(text) ? client::parse_address(text.substr(scheme.size()))
                                             : failure(ErrorCode::bad_configuration, "not beside a feed");
        if (!address) {
            return fail("watch",
                        fmt::format("{}: one folder or file, or tcp://host:port of each feed, is allowed", text),
                        exit_usage);
        }
        addresses.push_back(std::move(*address));
    }
    catch_signals();
    return FeedWatch{options, std::move(addresses), std::move(key)}.run();
}

}  // namespace anel::command
