// Handles the requests that need no session: plain text and keyed pushes.
#pragma once

#include <deque>
#include <map>
#include <memory>

#include "common/protocol/text_options.hpp"
#include "ring/core/clients/answers.hpp"
#include "ring/core/clients/key_admission.hpp"
#include "ring/core/clients/polls.hpp"
#include "ring/core/clients/rates.hpp"
#include "ring/core/clients/request_queue.hpp"

namespace anel {

/// A request is answered once its key is in a durable round, no matter who submitted that round. Only a round's writer
/// decides whether a key is new, so it does no harm if this node's table lacks a key. But the table may also have a key
/// that a restore has discarded, so a repeat that this node has not bid waits for a poll (see Polls).
///
/// For example, a client sends "key=order-17" to node 1, times out, and repeats it at node 2. Both nodes bid it. Round 9
/// takes node 1's copy as message 36, and stores the key. Each node finds the key in the result, and replies `OK 36`.
///
/// Text without `key=` gets a key that the node makes up. It serves only to find the text in a round's result, so the
/// table does not keep it, and the writer cannot recognize a repeat. The node therefore bids such a text again only after
/// it has seen every round that could contain the first bid.
class KeyedRequests {
public:
    KeyedRequests(Context& context, KnownClients& known, RequestQueue& queue, Answers& answers, Polls& polls,
                  Rates& rates);

    /// @param arrived  a valid plain text message
    void text_arrived(const ClientArrived& arrived, const TextOptions& options);
    void push_arrived(const ClientArrived& arrived, const KeyedPush& push, const std::optional<Refusal>& refusal,
                      bool is_batched = false);
    /// Handles each push as if it had arrived alone. They can all join the same round, and share their acks.
    void batch_arrived(ClientArrived arrived, const KeyedBatch& batch, const std::optional<Refusal>& refusal);

    /// Settles the queued requests whose keys have been stored.
    void round_applied(const RoundResult& result);
    void snapshot_applied();
    [[nodiscard]] bool any_awaits_poll() const { return !repeats_.empty(); }
    /// Settles the repeats that arrived before the latest poll, which has found the table up to date.
    void polled();
    /// Sends the replies that are now due.
    void durable_raised();
    [[nodiscard]] bool owes_any() const { return !owed_.empty(); }

    /// Rejects a request that was in a bid, but was left out of the round.
    void refuse_untaken(const Pending& pending, bool disk_full);
    /// Rejects all unanswered requests. The caller then empties the queue.
    void refuse_all(const Refusal& refusal);
    /// Returns the sender of each plain text that has not been answered.
    [[nodiscard]] std::vector<Connection> unanswered_texts() const;
    [[nodiscard]] bool refuses_keys() const { return admission_.is_refusing(); }

private:
    using Request = std::shared_ptr<KeyedRequest>;
    struct Owed {
        Request request;
        StoredKey stored;
    };
    struct Repeat {
        std::uint64_t poll = 0;  ///< the one that it waits for
        Owed owed;
    };

    /// @param frame  a keyed push
    /// @param timestamp  of its first message
    void accept(const ClientArrived& arrived, const Request& request, Blob frame, Timestamp timestamp);
    void found(const Pending& pending, const StoredKey& stored);
    void settle_after_poll(const Request& request, const StoredKey& stored);
    /// Replies as soon as the round that stored the key is durable.
    void settle(const Request& request, const StoredKey& stored);
    void reply(KeyedRequest& request, const StoredKey& stored);
    /// Returns the last action's ack if that can also answer this request, or else null.
    [[nodiscard]] KeyedAck* ack_to_share(const KeyedRequest& request, Round round);
    void refuse(KeyedRequest& request, RejectCode code, std::string why);
    void drop_settled();

    Context& context_;
    KeyAdmission admission_{context_};
    KnownClients& known_;
    RequestQueue& queue_;
    Answers& answers_;
    Polls& polls_;
    Rates& rates_;
    std::string own_id_;             ///< the client id of plain text from a client without a key
    std::uint64_t made_keys_ = 0;    ///< numbers the keys that this node has made up
    WallTime clock_us_ = 0;          ///< this node's time when the last request arrived
    std::uint64_t clock_steps_ = 0;  ///< see KeyedRequest::clock_steps
    std::deque<Repeat> repeats_;     ///< in the order of their polls
    std::multimap<Round, Owed> owed_;
};

}  // namespace anel
