#include "ring/core/clients/request_queue.hpp"

#include <algorithm>
#include <utility>

#include "common/base/assert.hpp"

namespace anel {
namespace {

/// Frames below this size are packed into a shared chunk. Larger frames become separate chunks, which avoids copying
/// them.
constexpr std::size_t packed_below = 8 * 1024;

/// The overhead that fair queuing charges for each message, because even an empty message produces a line of output.
constexpr std::size_t bytes_per_message = 64;

/// Packs frames into a bid, keeping both the number of chunks and the amount of copying low.
class ChunkPacker {
public:
    explicit ChunkPacker(Bid& bid) : bid_{bid} {}
    void add(const Pending& pending) {
        const auto& frame = pending.frame;
        bid_.entries.push_back({pending.session_epoch, static_cast<std::uint32_t>(frame.size())});
        if (pending.keyed) bid_.entries.back().key = pending.keyed->digest;
        if (frame.size() >= packed_below) {
            flush();
            bid_.chunks.push_back(frame);
        } else {
            packed_.append_range(frame.bytes());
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

/// A sender may only queue more if the free space is at least as large as its current usage (dynamic thresholds,
/// Choudhury and Hahne, 1998). With 64 MiB, fifteen greedy senders get 4 MiB each, which leaves 4 MiB for light
/// senders.
bool RequestQueue::has_capacity(const NodeClient& client, std::size_t bytes) const {
    return pending_bytes_ + std::max(bytes + client.pending_bytes, client.share->bytes) <= config_.pending_bytes;
}

bool RequestQueue::has_capacity(const SenderShare& share, std::size_t bytes) const {
    // On a node with little memory, one keyed push can be larger than the whole queue.
    return pending_bytes_ + share.bytes + std::min(bytes, config_.pending_bytes / 2) <= config_.pending_bytes;
}

void RequestQueue::add(Pending pending) {
    auto& share = pending.share();
    pending.turn = share.turn =
        std::max(turn_, share.bytes > 0 ? share.turn : 0) + pending.cost() + bytes_per_message * pending.messages();
    share.bytes += pending.cost();
    if (auto* client = pending.client) {
        client->pending_bytes += pending.cost();
        ++client->references;
        if (pending.kind == Pending::Kind::bye) client->bye_waits = true;
    }
    if (pending.kind == Pending::Kind::hello) ++hellos_;
    if (pending.keyed) ++keyed_;
    pending_bytes_ += pending.cost();
    pending_messages_ += pending.messages();
    queue_.push_back(std::move(pending));
}

void RequestQueue::dequeued(const Pending& pending) {
    pending.share().bytes -= pending.cost();
    if (auto* client = pending.client) {
        client->pending_bytes -= pending.cost();
        --client->references;
        if (pending.kind == Pending::Kind::bye) client->bye_waits = false;
    }
    if (pending.kind == Pending::Kind::hello) --hellos_;
    if (pending.keyed) --keyed_;
    pending_bytes_ -= pending.cost();
    pending_messages_ -= pending.messages();
}

std::optional<Bid> RequestQueue::make_bid(const BidSpace& space) {
    const auto [capacity, token_is_empty, is_opener] = space;
    ANEL_ASSERT(in_bid_ == 0);
    if (!has_work()) return std::nullopt;
    const auto limit = is_opener ? config_.opener_bid_bytes() : config_.bid_bytes;
    const bool all_fit = pending_bytes_ <= std::min(capacity, limit) && pending_messages_ <= limits::bid_messages_max &&
                         keyed_ <= limits::bid_keys_max;
    if (!all_fit) order_by_turns();
    ++bids_;
    Bid bid{config_.self, {}, {}};
    ChunkPacker packer{bid};
    std::size_t bytes = 0;
    std::size_t messages = 0;
    std::size_t keys = 0;
    std::optional<std::uint64_t> clock_steps;
    while (has_work()) {
        auto& pending = queue_[in_bid_];
        // Advance the fair queuing clock even if this request does not fit. Otherwise, newer small requests could keep
        // overtaking it.
        turn_ = std::max(turn_, pending.turn);
        const std::size_t after = bytes + pending.frame.size();
        if (in_bid_ > 0 && after > limit) break;
        messages += pending.messages();
        if (in_bid_ > 0 && messages > limits::bid_messages_max) break;
        if (pending.keyed && ++keys > limits::bid_keys_max) break;
        // The writer sorts by timestamp, so a text that we stamped after our clock stepped back would overtake the
        // earlier ones in its round.
        if (pending.keyed && !clock_steps) clock_steps = pending.keyed->clock_steps;
        if (pending.keyed && pending.keyed->clock_steps != clock_steps) break;
        if (after > capacity && !(token_is_empty && in_bid_ == 0)) break;
        const bool is_clients_first = pending.keyed || pending.client->last_bid != bids_;
        if (pending.client && pending.kind != Pending::Kind::bye) pending.client->last_bid = bids_;
        // Do not put a client's bye in the same round as its push. The bye deletes the session, so we could not tell
        // afterwards whether the push was written.
        if (pending.kind == Pending::Kind::bye && !is_clients_first) break;
        // A client's later messages never sort before its first, whatever their timestamps.
        if (pending.messages() > 0 && is_clients_first)
            bid.earliest = std::min(pending.timestamp, bid.earliest.value_or(pending.timestamp));
        packer.add(pending);
        pending.was_bid = true;
        bytes = after;
        ++in_bid_;
    }
    packer.flush();
    if (in_bid_ == 0) return std::nullopt;
    return bid;
}

/// Gives each sender an equal share of the bytes, using self-clocked fair queuing (Golestani, 1994). Requests are
/// sorted by `turn`, which is a virtual finish time. We compute it by adding the request's cost to the `turn` of the
/// sender's previous request, or to `turn_` if the sender was idle. The cost is the request's size plus
/// `bytes_per_message` for each message. Each sender's requests stay in arrival order.
///
/// For example, `turn_` is 0 and sender A pushes eighty 100,000-byte batches, which get turns 100,000 to 8,000,000. A
/// bid takes five and stops at the sixth, at turn 600,000. Now sender B pushes 100 bytes. That request gets turn
/// 600,100, so it comes second in the next bid instead of waiting for fifteen rounds.
void RequestQueue::order_by_turns() {
    const auto earlier = [](const Pending& left, const Pending& right) { return left.turn < right.turn; };
    const auto newcomers = std::is_sorted_until(queue_.begin(), queue_.end(), earlier);
    std::stable_sort(newcomers, queue_.end(), earlier);
    std::inplace_merge(queue_.begin(), newcomers, queue_.end(), earlier);
}

/// Only pushes are attached, because the Wake message may be delayed. A stale push is harmless: it is ignored if its
/// messages are already written, or if its session has ended or been taken over. A delayed hello, however, could revive
/// a session that its client has ended.
///
/// Keyed requests are not attached either. Their duplicates are only recognized for as long as the ledger remembers the
/// key, and it never remembers the key of a plain text.
void RequestQueue::add_copies(Wake& wake) const {
    if (in_bid_ > 0) return;
    Bytes frames;
    for (const auto& pending : queue_) {
        if (pending.keyed) continue;
        if (pending.kind != Pending::Kind::push || frames.size() + pending.frame.size() > limits::wake_bid_bytes_max)
            break;
        wake.entries.push_back({pending.session_epoch, static_cast<std::uint32_t>(pending.frame.size())});
        frames.append_range(pending.frame.bytes());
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
    if (client.pending_bytes == 0) return;  // avoid scanning the queue for every new client
    drop_waiting([&](const Pending& pending) { return pending.client == &client; });
}

void RequestQueue::check_invariants() const {
    // The requests in the current bid are still in the queue.
    ANEL_ASSERT(in_bid_ <= queue_.size());
}

}  // namespace anel
