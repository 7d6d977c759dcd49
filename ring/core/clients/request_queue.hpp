// Queues accepted requests until they are committed, and builds bids from them.
#pragma once

#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "ring/core/clients/keyed_request.hpp"
#include "ring/core/config.hpp"

namespace anel {

/// One accepted request.
struct Pending {
    enum class Kind { hello, push, bye, keyed };

    NodeClient* client = nullptr;  ///< null for a keyed request
    Kind kind = Kind::push;
    /// Identifies the client's session at the time when the node accepted this request. For a hello, this is the
    /// session to be replaced, or 0 if there is none.
    Round session_epoch;
    ClientSequence first;
    ClientSequence last;
    Blob frame;
    Timestamp timestamp = 0;                ///< of a push's first message
    std::uint64_t turn = 0;                 ///< the fair queuing priority, lowest first; see order_by_turns()
    bool was_bid = false;                   ///< the request has been submitted, so another node may have committed it
    std::shared_ptr<KeyedRequest> keyed{};  ///< set instead of `client`
    [[nodiscard]] SenderShare& share() const { return keyed ? keyed->share : *client->share; }
    [[nodiscard]] std::size_t messages() const {
        if (keyed) return keyed->messages;
        return kind == Kind::push ? last.value - first.value + 1 : 0;
    }
    [[nodiscard]] std::size_t cost() const { return frame.size() + sizeof(Pending); }
};

/// How large a bid may be.
struct BidSpace {
    std::size_t capacity = 0;     ///< the bytes left on the token
    bool token_is_empty = false;  ///< the first frame may then exceed `capacity`, so that any message can travel
    bool is_opener = false;       ///< this node opened the round, so opener_bid_bytes() replaces `bid_bytes`
};

/// Invariants:
/// 1. The requests in this node's current bid are at the front of the queue.
/// 2. Each client's requests are in arrival order.
/// 3. Every request is counted in its client's `pending_bytes` and `references`, and in its sender's share.
class RequestQueue {
public:
    explicit RequestQueue(const NodeConfig& config) : config_{config} {}

    /// Returns true if the queue has room for another `bytes` from this client.
    [[nodiscard]] bool has_capacity(const NodeClient& client, std::size_t bytes) const;
    /// The same for a keyed request of this sender.
    [[nodiscard]] bool has_capacity(const SenderShare& share, std::size_t bytes) const;
    void add(Pending pending);

    /// See Clients::make_bid().
    [[nodiscard]] std::optional<Bid> make_bid(const BidSpace& space);
    /// Copies as many queued pushes as fit into a wake message, without dequeuing them.
    void add_copies(Wake& wake) const;
    /// Dequeues the requests in the current bid, and appends them to `taken`.
    void take_bid(std::vector<Pending>& taken) { take_front(std::exchange(in_bid_, 0), taken); }
    void take_all(std::vector<Pending>& taken) {
        give_up_bid();
        take_front(queue_.size(), taken);
    }
    /// Makes the requests in the current bid available for a later bid.
    void give_up_bid() { in_bid_ = 0; }

    /// Removes the waiting requests for which `drop` returns true.
    template <class Drop>
    void drop_waiting(Drop drop);
    void drop_waiting_of(const NodeClient& client);
    /// Removes requests from the front while `drop` returns true. Does nothing if a bid is outstanding.
    template <class Drop>
    void drop_front_while(Drop drop);

    [[nodiscard]] bool has_work() const { return in_bid_ < queue_.size(); }
    [[nodiscard]] bool has_bid() const { return in_bid_ > 0; }
    [[nodiscard]] bool has_hellos() const { return hellos_ > 0; }
    [[nodiscard]] bool has_keyed() const { return keyed_ > 0; }
    [[nodiscard]] const std::deque<Pending>& all() const { return queue_; }
    [[nodiscard]] bool empty() const { return queue_.empty(); }
    [[nodiscard]] std::size_t messages() const { return pending_messages_; }
    [[nodiscard]] std::size_t bytes() const { return pending_bytes_; }
    void check_invariants() const;

private:
    void order_by_turns();
    void take_front(std::size_t count, std::vector<Pending>& taken);
    void dequeued(const Pending& pending);

    const NodeConfig& config_;
    std::deque<Pending> queue_;
    std::size_t in_bid_ = 0;  ///< the number of requests in the current bid
    std::uint64_t turn_ = 0;  ///< the virtual clock for fair queuing: the highest `turn` that a bid has reached
    std::size_t hellos_ = 0;  ///< the number of queued hellos
    std::size_t keyed_ = 0;   ///< the number of queued keyed requests
    std::uint64_t bids_ = 0;  ///< numbers the bids
    std::size_t pending_bytes_ = 0;
    std::size_t pending_messages_ = 0;
};

template <class Drop>
void RequestQueue::drop_waiting(Drop drop) {
    std::deque<Pending> kept;
    for (std::size_t index = 0; index < queue_.size(); ++index) {
        auto& pending = queue_[index];
        if (index >= in_bid_ && drop(pending)) dequeued(pending);
        else kept.push_back(std::move(pending));
    }
    queue_ = std::move(kept);
}

template <class Drop>
void RequestQueue::drop_front_while(Drop drop) {
    while (in_bid_ == 0 && !queue_.empty() && drop(queue_.front())) {
        dequeued(queue_.front());
        queue_.pop_front();
    }
}

}  // namespace anel
