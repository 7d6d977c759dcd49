// The requests that this node has accepted and no round has decided yet, and the bids that are made of them.
#pragma once

#include <deque>
#include <optional>
#include <vector>

#include "ring/core/clients/known_clients.hpp"
#include "ring/core/config.hpp"

namespace anel {

/// One accepted request.
struct Pending {
    enum class Kind { hello, push, bye };

    NodeClient* client = nullptr;
    Kind kind = Kind::push;
    /// Of the session under which it was accepted. For a hello, of the session by which it was judged; 0: there was
    /// none.
    Round session_epoch;
    ClientSequence first;
    ClientSequence last;
    Blob frame;
    std::uint64_t turn = 0;  ///< a lower one is bid first: see order_by_turns()
    bool was_bid = false;    ///< in any epoch, so another node may decide it
    [[nodiscard]] std::size_t messages() const { return kind == Kind::push ? last.value - first.value + 1 : 0; }
    [[nodiscard]] std::size_t cost() const { return frame.size() + sizeof(Pending); }
};

/// Invariants:
/// 1. The requests at the front are this node's bid in the open round. The others wait.
/// 2. The requests of one client are in the order in which they came.
/// 3. A request is counted in its client's `pending_bytes` and `references`, and in its sender's share.
class RequestQueue {
public:
    explicit RequestQueue(const NodeConfig& config) : config_{config} {}

    /// Whether the node has capacity for `bytes` more of this client.
    [[nodiscard]] bool has_capacity(const NodeClient& client, std::size_t bytes) const;
    void add(Pending pending);

    /// See Clients::make_bid().
    [[nodiscard]] std::optional<Bid> make_bid(std::size_t capacity, bool token_is_empty, bool is_opener);
    /// Copies the first pushes that wait into a wake, as many as fit. They stay in the queue.
    void add_copies(Wake& wake) const;
    /// Moves the requests of the bid out of the queue, to the end of `taken`.
    void take_bid(std::vector<Pending>& taken) { take_front(std::exchange(in_bid_, 0), taken); }
    void take_all(std::vector<Pending>& taken) {
        give_up_bid();
        take_front(queue_.size(), taken);
    }
    /// The requests of the bid wait again.
    void give_up_bid() { in_bid_ = 0; }

    /// Removes the waiting requests for which `drop` returns true.
    template <class Drop>
    void drop_waiting(Drop drop);
    void drop_waiting_of(const NodeClient& client);
    /// Removes requests from the front for as long as `drop` returns true; none while there is a bid.
    template <class Drop>
    void drop_front_while(Drop drop);

    [[nodiscard]] bool has_work() const { return in_bid_ < queue_.size(); }
    [[nodiscard]] bool has_bid() const { return in_bid_ > 0; }
    [[nodiscard]] bool has_hellos() const { return hellos_ > 0; }
    [[nodiscard]] bool empty() const { return queue_.empty(); }
    [[nodiscard]] std::size_t messages() const { return pending_messages_; }
    [[nodiscard]] std::size_t bytes() const { return pending_bytes_; }
    void check_invariants() const;

private:
    void order_by_turns();
    [[nodiscard]] bool has_request_in_bid(const NodeClient& client) const;
    void take_front(std::size_t count, std::vector<Pending>& taken);
    void dequeued(const Pending& pending);

    const NodeConfig& config_;
    std::deque<Pending> queue_;
    std::size_t in_bid_ = 0;  ///< how many at the front of queue_ are in the open round
    std::uint64_t turn_ = 0;  ///< of the request at which the last bid stopped
    std::size_t hellos_ = 0;  ///< how many of queue_ are hellos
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
