// The clients of this node: which requests were accepted, which of those are in the open round, and which answers they
// are owed.
#pragma once

#include <deque>
#include <list>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "ring/core/clients/own_client.hpp"
#include "ring/core/context.hpp"
#include "ring/core/messages.hpp"

namespace anel {

/// Takes the requests of clients, makes bids of them, and answers when their round is durable.
///
/// How a push becomes an ack. Client "tea" pushes its messages 4 and 5 at node 1:
/// 1. arrived() checks the batch and puts it into the queue. (Daemon::take_clients() has read it from the socket.)
/// 2. make_bid() puts it into the open round when the token comes (token_handler.hpp). It stays in the queue, too.
/// 3. The holder decides round 9 with both messages. Its result comes to node 1 with the token, and apply_round()
///    changes the session table: "tea" has written up to 5 now. So node 1 owes "tea" an ack for 5, which covers
///    all before it. The result also says which ledger sequences 4 and 5 got, and the ack passes that on.
/// 4. bid_round_closed() takes the batch out of the queue, because the table covers it.
/// 5. The holder's sync returns, it sends node 1 a DurableNotice for round 9, and durable_raised() sends the ack.
///
/// If the token rests when the push comes, steps 2 to 4 are different: add_copies() sends a copy with the wake, the
/// holder puts the copy into its round and tells the result with the notice that the round is durable, and
/// drop_written() takes the batch out of the queue. If "tea" sends 4 and 5 again later, they are covered by the table,
/// and arrived() acks them once more. The table has the ledger sequence of 5 only, so that ack has no runs.
///
/// Every decision about a message depends on the session table alone. Once a round is applied, a batch either is
/// covered by its session or was not taken. So it does not matter which node's copy of a batch was written, or in which
/// epoch.
///
/// The functions are in three files: client_requests.cpp has what happens to a request when it comes,
/// client_refusals.cpp why a client is refused, and clients.cpp the rest.
class Clients {
public:
    explicit Clients(Context& context) : context_{context}, own_client_{context, rates_} {}

    /// One frame of a client. It is refused at once, or answered when what the answer says is durable.
    void arrived(const ClientArrived& arrived);

    /// Something waits that is in no bid.
    [[nodiscard]] bool has_work() const { return in_bid_ < queue_.size(); }
    /// Something is in a bid whose round is not closed.
    [[nodiscard]] bool has_bid() const { return in_bid_ > 0; }

    /// Makes a bid of waiting frames: at least one, and more up to `bid_bytes`. If not all fit, clients take turns.
    /// @param room  bytes that are left on the token. An empty token takes a first frame of any size.
    /// @param is_opener  the limit is opener_bid_bytes() instead
    /// @return none if there is no work or nothing fits: the vote is "none".
    [[nodiscard]] std::optional<Bid> make_bid(std::size_t room, bool token_is_empty, bool is_opener = false);

    /// Copies the first pushes that wait into a wake, as many as fit. They stay in the queue.
    void add_copies(Wake& wake) const;

    /// The round that has this node's bid is closed and applied. @param disk_full  nothing of it was written.
    void bid_round_closed(bool disk_full);
    /// The epoch is over, and its bids with it. The ledger will tell whether the last one was decided.
    void epoch_left() {
        in_bid_ = 0;
        fresh_at_.reset();
    }
    /// All that was decided before the new epoch is applied. What is written leaves the queue, the rest is bid again.
    void bid_again();

    /// Applies the next decided round to the session table, and owes acks to the clients whose messages it wrote.
    void apply_round(const RoundResult& result);
    /// Does the same where the journal does not reach back that far, and a checkpoint takes the place of many rounds.
    void apply_snapshot(const Snapshot& snapshot);
    /// `context.durable` was raised: sends the answers that waited for it.
    void durable_raised();

    /// Whether this node should read from the segment how many rounds are decided and durable (a "look"). A hello needs
    /// that to know that the session table is up to date. An ack needs it if no DurableNotice has come in time.
    [[nodiscard]] bool wants_segment_state() const;
    /// This node looks now. A hello that comes later has to wait for the next look.
    void segment_state_asked();
    /// Judges the hellos that came before the look, if the session table has every round that was decided by then.
    /// @param decided  the last such round; none: the look cannot tell, because the ledger continues in another segment
    void segment_state_read(std::optional<Round> decided);
    /// Judges those hellos now, if the session table was behind at the look and has caught up since.
    void judge_if_caught_up();
    /// Answers have waited for a whole token time-out, and nothing became durable. The writer may have been frozen
    /// before its sync. Then any member may sync instead (docs/decisions/0010).
    [[nodiscard]] bool wants_sync() const { return stalled_for(context_.config.timing.token_timeout); }
    /// Answers have waited long enough that this node reads the segment's state itself, and nothing became durable.
    [[nodiscard]] bool misses_sync() const { return stalled_for(context_.config.timing.durable_recheck); }
    /// Answers have waited for far longer than a slow disk takes. This node serves nobody.
    [[nodiscard]] bool without_sync() const { return stalled_for(context_.config.timing.ledger_patience); }

    /// This node is in no ring, or it leaves: refuses what waits and what comes, until accept_all().
    void refuse_all(RejectCode code, std::string why);
    /// Refuses only what comes from now on.
    void refuse_new(RejectCode code, std::string why) { refusal_ = Refusal{code, std::move(why)}; }
    void accept_all() { refusal_.reset(); }
    [[nodiscard]] bool refusing() const { return refusal_.has_value(); }
    [[nodiscard]] std::optional<RejectCode> refusing_with() const {
        return refusal_ ? std::optional{refusal_->code} : std::nullopt;
    }

    /// Nothing waits, and no answer is owed.
    [[nodiscard]] bool idle() const { return queue_.empty() && owed_.empty() && to_judge_.empty(); }
    [[nodiscard]] std::size_t pending_messages() const { return pending_messages_; }
    [[nodiscard]] std::size_t pending_bytes() const { return pending_bytes_; }
    [[nodiscard]] std::size_t known() const { return clients_.size(); }
    [[nodiscard]] std::optional<Instant> next_wakeup() const { return recheck_at_; }

    void check_invariants() const;

private:
    enum class Greeting {
        none,      ///< has to say hello (again)
        asking,    ///< in `to_judge_`: its session is looked up when the table is known to be fresh
        proposed,  ///< its hello is in the queue or in a bid
        decided,   ///< in `to_judge_`: the hello's round is closed, and the next look says whether it is welcome
        welcomed,  ///< may push
    };
    /// What the clients of one sender have in the queue together.
    struct Share {
        Sender sender;
        std::size_t clients = 0;
        std::size_t bytes = 0;
        std::uint64_t turn = 0;  ///< of their last request
    };
    /// One instance of a client id at this node.
    struct Client {
        std::string client_id;
        Instance instance;
        Connection connection;  ///< the one that said the last hello, with the envelope of the last request
        Greeting greeting = Greeting::none;
        ClientSequence sent;           ///< the highest one it ever pushed, as its hello said
        Round continues;               ///< the birth of the session that its hello continues; 0: it may start a new one
        Round birth;                   ///< of the session under which its batches are accepted
        std::optional<Session> ended;  ///< if that session is over: as it was at its end
        ClientSequence accepted;       ///< the last one that was taken or written
        bool dropping = false;         ///< after a refusal: batches are dropped until the expected one comes
        bool bye_waits = false;        ///< its bye is in the queue or in a bid
        std::uint64_t look = 0;        ///< for a client in `to_judge_`: the first look that can judge its hello
        Round ack_owed_for;            ///< the last round for which it was owed an ack
        Round end_owed_for;            ///< the last round after which it was to be told that its session is over
        std::size_t pending_bytes = 0;
        Share* share = nullptr;      ///< under which `pending_bytes` are counted
        std::size_t references = 0;  ///< from queue_, owed_ and to_judge_
        std::list<Client>::iterator self;
    };
    enum class Kind { hello, push, bye };
    struct Pending {
        Client* client = nullptr;
        Kind kind = Kind::push;
        /// Of the session under which it was accepted. For a hello, of the session by which it was judged; 0: there was
        /// none.
        Round birth;
        ClientSequence first;
        ClientSequence last;
        Blob frame;
        std::uint64_t turn = 0;  ///< a lower one is bid first: see order_by_turns()
        [[nodiscard]] std::size_t messages() const { return kind == Kind::push ? last.value - first.value + 1 : 0; }
        [[nodiscard]] std::size_t cost() const { return frame.size() + sizeof(Pending); }
    };
    struct Owed {
        Client* client = nullptr;
        ClientReply reply;
    };
    struct Refusal {
        RejectCode code;
        std::string why;
    };
    using Key = std::pair<std::string_view, Instance>;
    struct KeyHash {
        std::size_t operator()(const Key& key) const noexcept {
            return std::hash<std::string_view>{}(key.first) ^ (key.second.value * 0x9e3779b97f4a7c15ULL);
        }
    };

    // client_requests.cpp: what happens to a request when it comes
    void handle_request(const ClientArrived& arrived);
    void handle_hello(const ClientArrived& arrived, const HelloRequest& hello);
    void handle_push(const ClientArrived& arrived, const PushRequest& push);
    void handle_bye(const Connection& connection, const ByeRequest& bye);
    void note_sender(Client& client, const Sender& sender);
    void leave_share(Client& client);
    void judge_later(Client& client, Greeting greeting);
    void judge_hello(Client& client);
    bool welcome(Client& client, const Session& session);
    void propose_hello(Client& client);
    [[nodiscard]] Client* find(std::string_view client_id, Instance instance);
    [[nodiscard]] Client* find_or_make(const HelloRequest& hello);
    /// The client, if it was welcomed on this connection. If not, it is told to say hello.
    [[nodiscard]] Client* find_welcomed(const Connection& connection, std::string_view client_id, Instance instance,
                                        ClientSequence first);

    // client_refusals.cpp: why a client is refused
    void refuse_hello(Client& client, const Session* session);
    [[nodiscard]] bool refuse_overtaken(Client& client);
    [[nodiscard]] bool refuse_by_session(Client& client, ClientSequence first);
    void refuse_after_end(Client& client, const Session& ended);
    [[nodiscard]] bool refuse_new_push(Client& client, const PushRequest& push, const ClientArrived& arrived);
    void refuse_untaken(const Pending& pending, bool disk_full, std::set<const Client*>& told);
    void reject(Client& client, ClientSequence sequence, RejectCode code, std::string text);

    // clients.cpp: bids, what became of them, and the answers
    void enqueue(Pending pending);
    void order_by_turns();
    void dequeued(const Pending& pending);
    [[nodiscard]] bool answer_if_decided(const Pending& pending);
    void drop_written();
    template <class Drop>
    void drop_waiting(Drop drop);
    template <class Changed>
    void drop_hellos(Changed changed);
    void purge(const Client& client);
    [[nodiscard]] bool has_request_in_bid(const Client& client) const;
    void start_over(Client& client);
    [[nodiscard]] const Session* session_of(const Client& client) const;
    void note_ended_sessions(const RoundResult& result);
    void owe_ack(Client& client, const Session& session, SequenceRuns runs = {});
    void owe(Client& client, Round round, ClientReply reply);
    void await_durable();
    [[nodiscard]] bool stalled_for(Duration time) const {
        return stalled_since_ && context_.durable < context_.tip.round && context_.now.steady >= *stalled_since_ + time;
    }
    void reply(const Connection& connection, ClientReply reply);
    void serve_own_client();

    Context& context_;
    Rates rates_;
    OwnClient own_client_;
    std::deque<ClientReply> own_replies_;

    std::list<Client> clients_;                                             ///< the most recently active one is last
    std::unordered_map<Key, std::list<Client>::iterator, KeyHash> by_key_;  ///< keys point into clients_
    std::map<Sender, Share> shares_;
    std::deque<Pending> queue_;
    std::size_t in_bid_ = 0;                   ///< how many at the front of queue_ are in the open round
    std::uint64_t turn_ = 0;                   ///< of the request at which the last bid stopped
    std::size_t hellos_ = 0;                   ///< how many of queue_ are hellos
    std::vector<Pending> closed_bid_;          ///< used by bid_round_closed() alone; keeps its capacity
    std::map<Round, std::vector<Owed>> owed_;  ///< answers, by the round that has to be durable first
    std::vector<Client*> to_judge_;            ///< their hellos wait for a table that is known to be fresh
    bool segment_state_due_ = false;
    std::uint64_t looks_ = 0;  ///< how often this node has read the segment's state
    /// The last look found this round decided, and the session table did not have it yet. This node waits for that
    /// round instead of looking again: under a busy holder, every new look would find still more rounds.
    std::optional<Round> fresh_at_;
    std::optional<Instant> recheck_at_;     ///< when to look again if clients still wait
    std::optional<Instant> stalled_since_;  ///< answers wait for a round to become durable, and since then none did
    std::size_t pending_bytes_ = 0;
    std::size_t pending_messages_ = 0;
    std::optional<Refusal> refusal_;  ///< why this node takes nothing at all now
};

/// Removes the queued requests for which `drop` returns true, except those in a bid.
template <class Drop>
void Clients::drop_waiting(Drop drop) {
    std::deque<Pending> kept;
    for (std::size_t index = 0; index < queue_.size(); ++index) {
        auto& pending = queue_[index];
        if (index >= in_bid_ && drop(pending)) dequeued(pending);
        else kept.push_back(std::move(pending));
    }
    queue_ = std::move(kept);
}

}  // namespace anel
