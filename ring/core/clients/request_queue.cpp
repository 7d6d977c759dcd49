#include "ring/core/clients/request_queue.hpp"

#include <algorithm>

#include "common/assert.hpp"
#include "ring/core/clients/own_client.hpp"

namespace anel {
namespace {

/// Smaller frames are copied into one chunk. Larger ones stay where they are, each a chunk of its own.
constexpr std::size_t packed_below = 8 * 1024;

/// A message makes about as much work as this many bytes do, even if it is empty: it becomes a line of the output.
constexpr std::size_t bytes_per_message = 64;

/// Puts frames into a bid with few chunks and few copies.
class ChunkPacker {
public:
    explicit ChunkPacker(Bid& bid) : bid_{bid} {}
    void add(const Blob& frame, Round session_epoch) {
        bid_.entries.push_back({session_epoch, static_cast<std::uint32_t>(frame.size())});
        if (frame.size() >= packed_below) {
            flush();
            bid_.chunks.push_back(frame);
        } else {
            packed_.insert(packed_.end(), frame.bytes().begin(), frame.bytes().end());
        }
    }
    void flush() {
        if (!packed_.empty()) bid_.chunks.push_back(Blob::of(std::exchange(packed_, {})));
    }

private:
    Bid& bid_;
    Bytes packed_;
};

}  // namespace

/// A client gets more only if as much stays free as its sender has already (dynamic thresholds, Choudhury and Hahne,
/// 1998). Of 64 MiB, fifteen greedy senders get 4 MiB each, and 4 MiB are left for those that ask for little.
bool RequestQueue::has_capacity(const NodeClient& client, std::size_t bytes) const {
    return pending_bytes_ + std::max(bytes + client.pending_bytes, client.share->bytes) <= config_.pending_bytes;
}

void RequestQueue::add(Pending pending) {
    auto& client = *pending.client;
    auto& share = *client.share;
    pending.turn = share.turn =
        std::max(turn_, share.bytes > 0 ? share.turn : 0) + pending.cost() + bytes_per_message * pending.messages();
    share.bytes += pending.cost();
    client.pending_bytes += pending.cost();
    if (pending.kind == Pending::Kind::bye) client.bye_waits = true;
    if (pending.kind == Pending::Kind::hello) ++hellos_;
    ++client.references;
    pending_bytes_ += pending.cost();
    pending_messages_ += pending.messages();
    queue_.push_back(std::move(pending));
}

void RequestQueue::dequeued(const Pending& pending) {
    pending.client->pending_bytes -= pending.cost();
    pending.client->share->bytes -= pending.cost();
    --pending.client->references;
    pending_bytes_ -= pending.cost();
    pending_messages_ -= pending.messages();
    if (pending.kind == Pending::Kind::bye) pending.client->bye_waits = false;
    if (pending.kind == Pending::Kind::hello) --hellos_;
}

std::optional<Bid> RequestQueue::make_bid(std::size_t capacity, bool token_is_empty, bool is_opener) {
    ANEL_ASSERT(in_bid_ == 0);
    if (!has_work()) return std::nullopt;
    const auto limit = is_opener ? config_.opener_bid_bytes() : config_.bid_bytes;
    const bool all_fit = pending_bytes_ <= std::min(capacity, limit) && pending_messages_ <= limits::bid_messages_max;
    if (!all_fit) order_by_turns();
    Bid bid{config_.self, {}, {}};
    ChunkPacker packer{bid};
    std::size_t bytes = 0;
    std::size_t messages = 0;
    while (has_work()) {
        auto& pending = queue_[in_bid_];
        turn_ = std::max(turn_, pending.turn);  // also if it does not fit, so that smaller ones cannot pass it for ever
        const std::size_t after = bytes + pending.frame.size();
        if (in_bid_ > 0 && after > limit) break;
        messages += pending.messages();
        if (in_bid_ > 0 && messages > limits::bid_messages_max) break;
        if (after > capacity && !(token_is_empty && in_bid_ == 0)) break;
        // If a bye ended the session in the round that has the push, this node could not see whether the push was
        // written.
        if (pending.kind == Pending::Kind::bye && has_request_in_bid(*pending.client)) break;
        packer.add(pending.frame, pending.session_epoch);
        pending.was_bid = true;
        bytes = after;
        ++in_bid_;
    }
    packer.flush();
    if (in_bid_ == 0) return std::nullopt;
    return bid;
}

/// Gives each sender the same share of the bytes, by self-clocked fair queuing (Golestani, 1994). A request's turn is
/// its size, with `bytes_per_message` for each message, plus the turn of the sender's request before it. A sender that
/// had nothing waiting begins at `turn_`.
///
/// For example, `turn_` is 0 and "bulk" pushes eighty batches of 100,000 bytes: their turns are 100,000 to 8,000,000. A
/// bid takes five and stops at the sixth, at turn 600,000. Now "tea" pushes 100 bytes. Its turn is 600,100, so it is
/// the second in the next bid, and does not wait for fifteen rounds.
///
/// The requests of one sender keep the order in which they came.
void RequestQueue::order_by_turns() {
    const auto earlier = [](const Pending& left, const Pending& right) { return left.turn < right.turn; };
    const auto newcomers = std::is_sorted_until(queue_.begin(), queue_.end(), earlier);
    std::stable_sort(newcomers, queue_.end(), earlier);
    std::inplace_merge(queue_.begin(), newcomers, queue_.end(), earlier);
}

bool RequestQueue::has_request_in_bid(const NodeClient& client) const {
    return std::any_of(queue_.begin(), queue_.begin() + static_cast<std::ptrdiff_t>(in_bid_),
                       [&](const Pending& pending) { return pending.client == &client; });
}

/// Only pushes are copied. A copy of a push may come late and does no harm: its session has ended, belongs to another
/// instance, or has those messages already. A hello that comes late could bring back a session that its client has
/// ended.
///
/// Pushes of this node's own client are not copied. When a full disk refuses a text, that client gives the text's
/// number to the next one, and a late copy of the first text would be written instead of the second.
void RequestQueue::add_copies(Wake& wake) const {
    if (in_bid_ > 0) return;
    Bytes frames;
    for (const auto& pending : queue_) {
        if (pending.client->connection == own_connection()) continue;
        if (pending.kind != Pending::Kind::push || frames.size() + pending.frame.size() > limits::wake_bid_bytes_max)
            break;
        wake.entries.push_back({pending.session_epoch, static_cast<std::uint32_t>(pending.frame.size())});
        frames.insert(frames.end(), pending.frame.bytes().begin(), pending.frame.bytes().end());
    }
    wake.frames = Blob::of(std::move(frames));
    wake.all = !wake.entries.empty() && wake.entries.size() == queue_.size();
}

void RequestQueue::take_front(std::size_t count, std::vector<Pending>& taken) {
    for (; count > 0; --count) {
        dequeued(queue_.front());
        taken.push_back(std::move(queue_.front()));
        queue_.pop_front();
    }
}

void RequestQueue::drop_waiting_of(const NodeClient& client) {
    if (client.pending_bytes == 0) return;  // a new client should not cost a scan of the queue
    drop_waiting([&](const Pending& pending) { return pending.client == &client; });
}

void RequestQueue::check_invariants() const {
    // The bid is the front of the queue.
    ANEL_ASSERT(in_bid_ <= queue_.size());
}

}  // namespace anel
