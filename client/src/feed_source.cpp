#include "client/src/feed_source.hpp"

#include <fmt/format.h>
#include <poll.h>

#include <algorithm>
#include <cerrno>

#include "client/src/clock.hpp"
#include "common/random_number.hpp"
#include "common/try.hpp"

namespace anel::client {
namespace {

constexpr std::chrono::milliseconds feed_timeout_min = 2 * feed_heartbeat;
constexpr std::chrono::milliseconds feed_timeout_max = 60 * feed_heartbeat;
/// A feed that is silent for this long counts as unreachable, although its link stays open.
constexpr std::chrono::milliseconds unreachable_after = 3 * feed_heartbeat;
constexpr std::chrono::milliseconds look_up_pause{10};
constexpr unsigned empty_answers_max = 5;  ///< each empty batch takes one heartbeat interval to arrive

/// Nodes do not send heartbeats to readers. Instead, the reader sends them, so that the node can detect a frozen
/// reader.
void set_reader_heartbeats(zmq::socket_t& socket) {
    constexpr int every_ms = 5000;
    constexpr int silence_ms_max = 20'000;
    socket.set(zmq::sockopt::heartbeat_ivl, every_ms);
    // Disable this timeout, because a large response can delay the heartbeat reply. tick() detects unresponsive nodes
    // instead.
    socket.set(zmq::sockopt::heartbeat_timeout, 0);
    socket.set(zmq::sockopt::heartbeat_ttl, silence_ms_max);
}

/// Returns true if the response matches the request's type, and any messages in it continue from the requested position
/// without a gap.
bool fits(const FeedAnswer& answer, const FeedRequest& request) {
    if (std::holds_alternative<CommitCursor>(request) != std::holds_alternative<CommittedCursor>(answer)) return false;
    const auto* read = std::get_if<FeedRead>(&request);
    const auto* batch = std::get_if<ReadBatch>(&answer);
    if (read == nullptr || batch == nullptr) return read == nullptr && batch == nullptr;
    if (read->cursor.ledger != LedgerId{} && read->cursor.ledger != batch->next.ledger) return false;
    Sequence last = read->cursor.sequence;
    for (const auto& round : batch->rounds) {
        if (round.first != last.next()) return false;
        last = round.last();
    }
    return last == batch->next.sequence;
}

}  // namespace

Result<std::unique_ptr<FeedSource>> FeedSource::open(const std::vector<std::string>& feeds,
                                                     const std::optional<std::filesystem::path>& key_file) {
    if (feeds.empty())
        return failure(ErrorCode::bad_configuration, "no feeds were specified", "provide at least one host:port");
    for (const auto& feed : feeds) {
        ANEL_TRY(parse_address(feed));
    }
    std::optional<Key> key;
    if (key_file) key = ANEL_TRY(read_key(*key_file));
    try {
        return std::unique_ptr<FeedSource>{new FeedSource{feeds, std::move(key)}};
    } catch (const zmq::error_t& error) {
        return failure(ErrorCode::io_failed, error.what());
    }
}

FeedSource::FeedSource(std::vector<std::string> feeds, std::optional<Key> key)
    : feeds_{std::move(feeds)},
      key_{std::move(key)},
      links_{context_, key_, set_reader_heartbeats, nullptr},
      dialer_{feeds_, 0, Timing{}, random_number()},
      timeout_{feed_timeout_min, feed_timeout_max} {}

ReadResult<std::optional<Bounds>> FeedSource::find(const Search& search, std::chrono::milliseconds wait) {
    const auto answer = ANEL_TRY(ask(search, wait));
    return answer ? std::optional{std::get<Bounds>(*answer)} : std::nullopt;
}

ReadResult<std::optional<ReadBatch>> FeedSource::read(const Cursor& cursor, std::size_t bytes,
                                                      std::chrono::milliseconds wait) {
    auto answer = ANEL_TRY(ask(FeedRead{.cursor = cursor, .bytes = bytes, .asks_files = true}, wait));
    if (!answer) return std::nullopt;
    auto& batch = std::get<ReadBatch>(*answer);
    // If this node has nothing new for a while, try another one, because it may be partitioned from the rest.
    empty_answers_ = batch.rounds.empty() ? empty_answers_ + 1 : 0;
    const bool stands_still = batch.end < cursor.sequence || empty_answers_ >= empty_answers_max;
    if (stands_still && feeds_.size() > 1) leave(dialer_.link());
    return std::move(batch);
}

ReadResult<std::optional<CommittedCursor>> FeedSource::commit_cursor(const CommitCursor& request,
                                                                     std::chrono::milliseconds wait) {
    try {
        if (!committer_) committer_.reset(new FeedSource{feeds_, key_});
    } catch (const zmq::error_t& error) {
        return read_failure(ReadFault::unreachable, error.what());
    }
    if (std::exchange(committing_, request) != request) commit_deadline_ = now() + feed_timeout_max;
    auto answer = committer_->ask(request, wait);
    if (answer && !*answer && now() < commit_deadline_) return std::nullopt;
    committing_.reset();
    if (!answer && !is_final(answer.error().fault) && committer_->feeds_.size() < feeds_.size()) {
        answer.error().text += "; in a replicated ring, the reader name is stored on the first feed";
    }
    if (!answer) return tl::unexpected{std::move(answer.error())};
    if (!*answer) return read_failure(ReadFault::unreachable, "the commit timed out; check the node's disk");
    const auto& committed = std::get<CommittedCursor>(**answer);
    if (!committed.is_replica || committer_->feeds_.size() == 1) return committed;
    // Store the reader's cursor on the first feed only. Otherwise, the reader would leave an outdated cursor on every
    // machine that it used, which would keep retention from ever deleting files there.
    committer_->feeds_.resize(1);
    const bool is_at_first = committer_->dialer_.node() == feeds_.front();
    committer_->dialer_.turn_to(feeds_.front());
    committer_->dialer_.set_nodes(committer_->feeds_);
    if (is_at_first) return committed;
    committer_->disconnect();
    return std::nullopt;
}

ReadResult<std::optional<FeedAnswer>> FeedSource::ask(const FeedRequest& request, std::chrono::milliseconds wait) {
    const Instant until = now() + wait;
    const auto have_all_failed = [&] {
        return std::ranges::all_of(feeds_, [&](const auto& feed) { return failed_.contains(feed); });
    };
    if (asked_ && asked_ != request) disconnect();  // avoid receiving a late response to the old request
    try {
        while (!have_all_failed()) {
            // Check for responses before timeouts, because one may have arrived while this program was busy.
            if (auto arrival = links_.next()) {
                if (auto answer = take(std::move(*arrival))) return answer;
                continue;
            }
            const auto due = tick(request);
            if (have_all_failed() || links_.can_receive()) continue;
            if (now() >= until) return std::nullopt;
            const auto left = std::chrono::ceil<std::chrono::milliseconds>(std::min(due, until) - now());
            pollfd waited{links_.descriptor(), POLLIN, 0};
            if (::poll(&waited, 1, std::max(static_cast<int>(left.count()), 0)) < 0) throw zmq::error_t{};
        }
    } catch (const zmq::error_t& error) {
        if (error.num() == EINTR) return std::nullopt;
        return read_failure(ReadFault::unreachable, error.what());
    }
    return tl::unexpected{end_lap()};
}

std::optional<FeedAnswer> FeedSource::take(Links::Arrival arrival) {
    const auto link = arrival.link;
    if (const auto* event = std::get_if<Input>(&arrival.content)) {
        // Test new links with the cheapest request. The real request might return a lot of data or register a named
        // reader.
        if (std::holds_alternative<LookedUp>(*event)) send(link, Search{});
        if (const auto* gone = std::get_if<Disconnected>(event)) {
            record_failure(link, {ReadFault::unreachable, gone->why});
            leave(link);
        }
        return std::nullopt;
    }
    const bool is_new = link != dialer_.link();
    if (is_new && !is_dialing_) {
        leave(link);
        return std::nullopt;
    }
    dialer_.choose(link, actions_);
    perform_actions();
    is_dialing_ = false;
    awaited_.erase(link);
    const auto request = std::exchange(asked_, std::nullopt);
    if (is_new) empty_answers_ = 0;
    if (is_new && request) timeout_.grow();  // the old link may just have been slow
    if (is_new || !request) return std::nullopt;

    timeout_.answered_in(now() - asked_at_);
    received_ = std::get<zmq::message_t>(std::move(arrival.content));
    auto answer = decode(*request);
    if (!answer) {
        record_failure(link, answer.error());
        leave(link);
        return std::nullopt;
    }
    failed_.clear();
    refusal_.reset();
    dialer_.reset_backoff();
    dialer_.close_others(actions_);
    perform_actions();
    return std::move(*answer);
}

ReadResult<FeedAnswer> FeedSource::decode(const FeedRequest& request) const {
    auto answer = ANEL_TRY(decode_feed_answer({received_.data<std::byte>(), received_.size()}));
    if (auto* error = std::get_if<ReadError>(&answer)) return tl::unexpected{std::move(*error)};
    if (!fits(answer, request)) return read_failure(ReadFault::unreadable, "the response does not match the request");
    return answer;
}

Instant FeedSource::tick(const FeedRequest& request) {
    const auto time = now();
    if (dialer_.link() != 0 && !asked_) {
        send(dialer_.link(), request);
        asked_ = request;
        asked_at_ = time;
    }
    auto due = asked_ ? links_.deadline(dialer_.link(), asked_at_, timeout_.get()) : time;
    is_dialing_ = due <= time;
    if (is_dialing_) {
        dialer_.dial(time, actions_);
        perform_actions();
        due = dialer_.due();
    }
    std::erase_if(awaited_, [&](const auto& entry) {
        // Give a new link time to show that the feed is alive, and only this request is slow.
        const Duration allowed = entry.first == dialer_.link() ? timeout_.get() + feed_heartbeat : unreachable_after;
        const auto deadline = links_.deadline(entry.first, entry.second, allowed);
        if (deadline <= time) record_failure(entry.first, {ReadFault::unreachable, "no response"});
        else due = std::min(due, deadline);
        return deadline <= time;
    });
    return links_.is_looking_up() ? std::min<Instant>(due, time + look_up_pause) : due;
}

void FeedSource::send(LinkNumber link, const FeedRequest& request) {
    links_.perform(SendFrame{link, Blob::of(encode(request))});
    awaited_[link] = now();
}

void FeedSource::record_failure(LinkNumber link, const ReadError& error) {
    const auto& feed = dialer_.find(link)->node;
    failed_.insert(feed);
    last_failure_ = fmt::format("{}: {}", feed, error.text);
    if (!refusal_ && is_final(error.fault)) refusal_ = error;
}

ReadError FeedSource::end_lap() {
    failed_.clear();
    if (!refusal_) return {ReadFault::unreachable, "no node is responding; last error: " + last_failure_};
    disconnect();  // the caller's next request should not be delayed by backoff
    dialer_.reset_backoff();
    return *std::exchange(refusal_, std::nullopt);
}

void FeedSource::leave(LinkNumber link) {
    dialer_.failed(link, now(), actions_);
    perform_actions();
}

void FeedSource::disconnect() {
    dialer_.close_all(actions_);
    perform_actions();
}

void FeedSource::perform_actions() {
    for (const auto& action : std::exchange(actions_, {})) {
        links_.perform(action);
        if (const auto* closed = std::get_if<CloseLink>(&action)) awaited_.erase(closed->link);
    }
    if (dialer_.link() != 0) return;
    asked_.reset();
    is_dialing_ = true;
}

}  // namespace anel::client
