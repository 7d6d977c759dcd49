#include "client/src/feed_source.hpp"

#include <fmt/format.h>

#include <array>
#include <cerrno>
#include <thread>

#include "client/src/clock.hpp"
#include "common/try.hpp"

namespace anel::client {
namespace {

constexpr std::chrono::milliseconds feed_timeout_min = 3 * feed_heartbeat;
constexpr std::chrono::milliseconds feed_timeout_max = 60 * feed_heartbeat;
constexpr std::chrono::milliseconds pause_after_lap{500};
constexpr std::chrono::milliseconds look_up_pause{10};
constexpr unsigned empty_answers_max = 5;  ///< each takes a heartbeat

/// Nodes send no heartbeats to readers. The reader sends them, so that a node notices when it is frozen.
void set_reader_heartbeats(zmq::socket_t& socket) {
    constexpr int every_ms = 5000;
    constexpr int silence_ms_max = 20'000;
    socket.set(zmq::sockopt::heartbeat_ivl, every_ms);
    socket.set(zmq::sockopt::heartbeat_timeout, 0);  // a PONG may wait behind a large answer; see receive()
    socket.set(zmq::sockopt::heartbeat_ttl, silence_ms_max);
}

/// Whether an answer is of the kind that was asked for, and continues the cursor without a gap.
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
    if (feeds.empty()) return failure(ErrorCode::bad_configuration, "no feed is named", "give at least one host:port");
    std::vector<Endpoint> addresses;
    for (const auto& feed : feeds) addresses.push_back(ANEL_TRY(parse_address(feed)));
    std::optional<Key> key;
    if (key_file) key = ANEL_TRY(read_key(*key_file));
    try {
        return std::unique_ptr<FeedSource>{new FeedSource{std::move(addresses), std::move(key)}};
    } catch (const zmq::error_t& error) {
        return failure(ErrorCode::io_failed, error.what());
    }
}

FeedSource::FeedSource(std::vector<Endpoint> addresses, std::optional<Key> key)
    : addresses_{std::move(addresses)}, key_{std::move(key)}, dealer_{context_, key_}, timeout_{feed_timeout_min} {}

ReadResult<std::optional<Bounds>> FeedSource::find(const Search& search, std::chrono::milliseconds wait) {
    const auto answer = ANEL_TRY(ask(search, wait));
    return answer ? std::optional{std::get<Bounds>(*answer)} : std::nullopt;
}

ReadResult<std::optional<ReadBatch>> FeedSource::read(const Cursor& cursor, std::size_t bytes,
                                                      std::chrono::milliseconds wait) {
    auto answer = ANEL_TRY(ask(FeedRead{.cursor = cursor, .bytes = bytes, .asks_files = true}, wait));
    if (!answer) return std::nullopt;
    auto& batch = std::get<ReadBatch>(*answer);
    // Another node may have more, because this one may be cut off from the others.
    empty_answers_ = batch.rounds.empty() ? empty_answers_ + 1 : 0;
    const bool stands_still = batch.end < cursor.sequence || empty_answers_ >= empty_answers_max;
    if (stands_still && addresses_.size() > 1) leave_node();
    return std::move(batch);
}

ReadResult<std::optional<CommittedCursor>> FeedSource::commit_cursor(const CommitCursor& request,
                                                                     std::chrono::milliseconds wait) {
    try {
        if (!committer_) committer_.reset(new FeedSource{addresses_, key_});
    } catch (const zmq::error_t& error) {
        return read_failure(ReadFault::unreachable, error.what());
    }
    auto answer = committer_->ask(request, wait);
    if (!answer && !is_final(answer.error().fault) && committer_->addresses_.size() < addresses_.size()) {
        answer.error().text += "; on several machines the first feed stores the name";
    }
    if (!answer) return tl::unexpected{std::move(answer.error())};
    if (!*answer) return std::nullopt;
    const auto& committed = std::get<CommittedCursor>(**answer);
    if (!committed.is_copy || committer_->addresses_.size() == 1) return committed;
    // Only the first feed gets the name. On every machine that the reader visits it would block retention for good.
    committer_->addresses_.resize(1);
    if (committer_->at_ == 0) return committed;
    committer_->leave_node();
    return std::nullopt;
}

ReadResult<std::optional<FeedAnswer>> FeedSource::ask(const FeedRequest& request, std::chrono::milliseconds wait) {
    const Instant until = now() + wait;
    std::this_thread::sleep_for(std::min(pause_until_, until) - now());
    if (pause_until_ > until) return std::nullopt;
    while (true) {
        auto answer = ask_node(request, until);
        if (answer && *answer) {
            failures_ = 0;
            has_timed_out_ = false;
            refusal_.reset();
        }
        if (answer) return answer;
        const auto error_text = fmt::format("{}: {}", to_text(addresses_[at_]), answer.error().text);
        if (!refusal_ && is_final(answer.error().fault)) refusal_ = answer.error();
        leave_node();
        if (++failures_ < addresses_.size()) continue;
        failures_ = 0;
        if (std::exchange(has_timed_out_, false)) timeout_ = std::min(2 * timeout_, feed_timeout_max);
        if (refusal_) return tl::unexpected{*std::exchange(refusal_, std::nullopt)};
        pause_until_ = now() + pause_after_lap;
        return read_failure(ReadFault::unreachable, "no node answers; the last one: " + error_text);
    }
}

ReadResult<std::optional<FeedAnswer>> FeedSource::ask_node(const FeedRequest& request, Instant until) {
    try {
        if (asked_ && asked_ != request) dealer_.close();  // so that the answer to the old request cannot arrive
        while (!dealer_.is_open() && !ANEL_TRY(connect())) {
            if (now() >= until) return std::nullopt;
            std::this_thread::sleep_for(look_up_pause);
        }
        if (asked_ != request) {
            const auto frame = encode(request);
            (void)dealer_.socket().send(zmq::buffer(frame.data(), frame.size()), zmq::send_flags::dontwait);
            asked_ = request;
            asked_at_ = now();
        }
        if (!ANEL_TRY(receive(until))) return std::nullopt;
    } catch (const zmq::error_t& error) {
        if (error.num() == EINTR) return std::nullopt;
        return read_failure(ReadFault::unreachable, error.what());
    }
    asked_.reset();
    if (now() - asked_at_ < feed_timeout_min / 2) timeout_ = feed_timeout_min;
    auto answer = ANEL_TRY(decode_feed_answer({received_.data<std::byte>(), received_.size()}));
    if (auto* error = std::get_if<ReadError>(&answer)) return tl::unexpected{std::move(*error)};
    if (!fits(answer, request)) return read_failure(ReadFault::unreadable, "its answer does not fit the request");
    return answer;
}

ReadResult<bool> FeedSource::connect() {
    const auto endpoint = resolver_.endpoint_of(addresses_[at_]);
    if (!endpoint) return false;
    asked_.reset();
    dealer_.open(ANEL_TRY(*endpoint), set_reader_heartbeats);
    return true;
}

ReadResult<bool> FeedSource::receive(Instant until) {
    for (auto deadline = asked_at_ + timeout_;;) {
        const auto left = std::chrono::ceil<std::chrono::milliseconds>(std::min(until, deadline) - now());
        std::array<zmq::pollitem_t, 2> items{
            {{dealer_.socket().handle(), 0, ZMQ_POLLIN, 0}, {dealer_.monitor().handle(), 0, ZMQ_POLLIN, 0}}};
        zmq::poll(items, std::max(left, std::chrono::milliseconds{0}));
        // An answer that came before the connection dropped still counts.
        if (dealer_.socket().recv(received_, zmq::recv_flags::dontwait)) return true;
        while (const auto event = dealer_.next_event()) {
            if (const auto* gone = std::get_if<Dealer::Gone>(&*event))
                return read_failure(ReadFault::unreachable, gone->why);
        }
        deadline = dealer_.deadline(asked_at_, timeout_);
        if (now() >= deadline) {
            has_timed_out_ = true;
            return read_failure(ReadFault::unreachable, "it does not answer");
        }
        if (now() >= until) return false;
    }
}

void FeedSource::leave_node() {
    dealer_.close();
    asked_.reset();
    empty_answers_ = 0;
    at_ = (at_ + 1) % addresses_.size();
}

}  // namespace anel::client
