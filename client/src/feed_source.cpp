#include "client/src/feed_source.hpp"

#include <poll.h>

#include <algorithm>
#include <cerrno>

#include "client/src/clock.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"

namespace anel::client {
namespace {

constexpr std::size_t committer_links_max = 4;  ///< these are in addition to the links for reading

constexpr auto wrong_response = "the response does not match the request";

/// Returns true if the matches are in order, and lie in the range that the step was asked to search.
bool continues(const Matches& matches, const FeedSearch& request) {
    if (request.cursor.ledger != LedgerId{} && request.cursor.ledger != matches.next.ledger) return false;
    Sequence last = request.cursor.sequence;
    for (const auto& part : matches.parts) {
        if (part.first <= last || part.last() < part.first) return false;
        last = part.last();
    }
    return last <= matches.next.sequence && matches.next.sequence <= std::max(request.last, request.cursor.sequence);
}

}  // namespace

Result<std::unique_ptr<FeedSource>> FeedSource::open(const std::vector<std::string>& feeds,
                                                     const std::optional<std::filesystem::path>& key_file) {
    if (feeds.empty()) return bad_option("no feeds were specified", "provide at least one host:port");
    for (const auto& feed : feeds) {
        ANEL_TRY(parse_address(feed));
    }
    std::optional<Key> key;
    if (key_file) key = ANEL_TRY(read_key(*key_file));
    try {
        return std::unique_ptr<FeedSource>{new FeedSource{feeds, std::move(key), Dialer::usual_links_max}};
    } catch (const zmq::error_t& error) {
        return failure(ErrorCode::io_failed, error.what());
    }
}

FeedSource::FeedSource(std::vector<std::string> feeds, std::optional<Key> key, std::size_t links_max)
    : key_{std::move(key)},
      links_{context_, key_, [](zmq::socket_t&) {}},
      asker_{Dialer{std::move(feeds), 0, Timing{}, random_number(), links_max},
             std::bind_front(&Links::deadline, &links_)} {}

ReadResult<std::optional<Bounds>> FeedSource::find(const Search& search, std::chrono::milliseconds wait) {
    const auto answer = ANEL_TRY(ask(search, wait));
    if (!answer) return std::nullopt;
    if (const auto* bounds = std::get_if<Bounds>(&*answer)) return *bounds;
    return read_failure(ReadFault::unreadable, wrong_response);
}

ReadResult<std::optional<ReadBatch>> FeedSource::read(const Cursor& cursor, std::size_t bytes,
                                                      std::chrono::milliseconds wait) {
    if (bytes >= limits::feed_answer_bytes_max) bytes = limits::feed_catch_up_bytes_max;  // the node picks the size
    auto answer = ANEL_TRY(ask(FeedRead{.cursor = cursor, .bytes = bytes, .wants_file_starts = true}, wait));
    if (!answer) return std::nullopt;
    return std::get<ReadBatch>(std::move(*answer));
}

ReadResult<std::optional<Matches>> FeedSource::search(const FeedSearch& request, std::chrono::milliseconds wait) {
    auto answer = ANEL_TRY(ask(request, wait));
    if (!answer) return std::nullopt;
    if (auto* matches = std::get_if<Matches>(&*answer); matches != nullptr && continues(*matches, request))
        return std::move(*matches);
    return read_failure(ReadFault::unreadable, wrong_response);
}

ReadResult<std::optional<CommittedCursor>> FeedSource::commit_cursor(const CommitCursor& request,
                                                                     std::chrono::milliseconds wait) {
    try {
        if (!committer_) committer_.reset(new FeedSource{asker_.feeds(), key_, committer_links_max});
    } catch (const zmq::error_t& error) {
        return read_failure(ReadFault::unreachable, error.what());
    }
    if (std::exchange(committing_, request) != request) commit_deadline_ = now() + Asker::timeout_max;
    auto answer = committer_->ask(request, wait);
    if (answer && !*answer && now() < commit_deadline_) return std::nullopt;
    committing_.reset();
    if (!answer && !is_final(answer.error().fault) && committer_->asker_.feeds().size() < asker_.feeds().size()) {
        answer.error().text += "; in a replicated ring, the reader name is stored on the first feed";
    }
    if (!answer) return std::unexpected{std::move(answer.error())};
    if (!*answer) return read_failure(ReadFault::unreachable, "the commit timed out; check the node's disk");
    const auto& committed = std::get<CommittedCursor>(**answer);
    if (!committed.is_replica) return committed;
    // Store the reader's cursor on the first feed only. Otherwise, the reader would leave an outdated cursor on every
    // machine that it used, which would keep retention from ever deleting files there.
    return committer_->asker_.keep_first_feed() ? std::optional{committed} : std::nullopt;
}

ReadResult<std::optional<FeedAnswer>> FeedSource::ask(const FeedRequest& request, std::chrono::milliseconds wait) {
    const Instant until = now() + wait;
    asker_.cancel_other_than(request);
    try {
        ANEL_TRY(perform_actions());
        while (true) {
            // Check for responses before timeouts, because one may have arrived while this program was busy.
            if (auto arrival = links_.next()) {
                auto answer = take(std::move(*arrival));
                ANEL_TRY(perform_actions());
                if (answer) return answer;
                continue;
            }
            auto due = std::min(asker_.tick(request, now()), until);
            ANEL_TRY(perform_actions());
            if (links_.can_receive()) continue;
            if (now() >= until) return std::nullopt;
            if (links_.is_looking_up()) due = std::min<Instant>(due, now() + Links::look_up_pause);
            const auto left = std::chrono::ceil<std::chrono::milliseconds>(due - now());
            pollfd waited{links_.descriptor(), POLLIN, 0};
            if (::poll(&waited, 1, std::max(static_cast<int>(left.count()), 0)) < 0) throw zmq::error_t{};
        }
    } catch (const zmq::error_t& error) {
        if (error.num() == EINTR) return std::nullopt;
        return read_failure(ReadFault::unreachable, error.what());
    }
}

std::optional<FeedAnswer> FeedSource::take(Links::Arrival arrival) {
    if (const auto* event = std::get_if<Input>(&arrival.content)) {
        asker_.take_event(arrival.link, *event, now());
        return std::nullopt;
    }
    received_ = std::get<zmq::message_t>(std::move(arrival.content));
    return asker_.take_frame(arrival.link, {received_.data<std::byte>(), received_.size()}, now());
}

ReadResult<void> FeedSource::perform_actions() {
    auto error = asker_.take_error();
    for (const auto& action : asker_.take_actions()) links_.perform(action);
    if (error) return std::unexpected{std::move(*error)};
    return {};
}

}  // namespace anel::client
