// A simulated client that follows docs/reference/protocol.md. After a crash, it resumes from its saved state.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <string>

#include "tests/simulation/client_network.hpp"
#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

class Client {
public:
    /// @param name  begins every payload; two clients with one id have two names.
    Client(World& world, ClientNetwork& client_network, Judge& judge, std::string id, std::string name)
        : world_{world}, client_network_{client_network}, judge_{judge}, id_{std::move(id)}, name_{std::move(name)} {}

    void start();
    void stay_at(NodeId node) { home_ = node; }
    /// The process dies and comes back, with its state and its messages or without.
    void crash();
    /// The process dies and comes back with a copy of another one's state, as a machine does that was cloned.
    void become_copy_of(const Client& other);
    /// Leaves its node for another one with whatever is under way.
    void fail_over();
    /// Forgets its messages and its session.
    void begin_anew();
    /// Gives up for good, without a word.
    void vanish();
    /// Makes the last messages at once; after them it only waits for acks.
    void hurry();
    [[nodiscard]] bool done() const { return left_ == 0 && unacked_.empty() && in_doubt_.empty(); }
    /// Done, and it will do nothing more by itself.
    [[nodiscard]] bool at_rest() const { return done() && !ticking_; }
    /// Only while it is at rest.
    void send_one_more();
    /// Another client takes its place.
    void restart(std::string id);
    [[nodiscard]] std::string describe() const;

private:
    struct Item {
        ClientSequence sequence;  ///< 0 until the welcome of a new instance says where to go on
        Timestamp timestamp = 0;
        std::string payload;
    };

    void new_instance();
    void take_over();
    void settle_in_doubt(const Welcome& welcome);
    void start_new_session(ClientSequence unwritten);
    [[nodiscard]] std::size_t may_push() const;
    void connect();
    void hello();
    [[nodiscard]] Round session_epoch_to_name() const { return sent_.value == 0 ? Round{} : session_epoch_; }
    void tick();
    void make_messages();
    void number_new();
    void push_some();
    void push(const std::deque<Item>& items, std::size_t from, std::size_t count);
    void push_acked_again();
    [[nodiscard]] bool is_overdue() const;
    void time_out();
    [[nodiscard]] bool has_timeouts() const {
        return world_.plan.slow_sync == Duration{0} && !world_.plan.lines_stay_narrow;
    }

    void heard(LineNumber line, const ClientReply& reply);
    void on(const Welcome& welcome);
    void on(const Ack& ack);
    void on(const Busy& busy);
    void on(const Reject& reject);
    void on(const ByeReply& bye_reply);
    void on(const NodesReply&) { throw Violation{"nobody asked for nodes"}; }
    void on(const TextOk&) { throw Violation{"a client of msgpack was answered in plain text"}; }
    void on(const TextError&) { throw Violation{"a client of msgpack was answered in plain text"}; }
    void on(const KeyedAck&) { throw Violation{"nobody sent a keyed push"}; }
    void on(const KeyedReject&) { throw Violation{"nobody sent a keyed push"}; }
    void on(const Compared&) { throw Violation{"nobody asked for a comparison"}; }
    void on(const StatusReply&) { throw Violation{"nobody asked for status"}; }
    void wait_for(Duration at_least, Duration at_most);

    World& world_;
    ClientNetwork& client_network_;
    Judge& judge_;
    std::string id_;
    std::string name_;

    // What survives a crash.
    Instance instance_;
    ClientSequence sent_;  ///< highest ever pushed by this instance
    ClientSequence acked_;
    Round session_epoch_;  ///< of the session that it pushed under
    std::deque<Item> unacked_;
    std::deque<Item> history_;  ///< acked lately
    bool probing_ = false;      ///< the instance is an earlier process's. It only says hello, and pushes nothing
    bool is_replica_ = false;   ///< its original still has the same messages, and may push them
    /// What the probed instance has pushed without an ack. The welcome of the takeover says how much of it is written.
    std::deque<Item> in_doubt_;
    Round probed_session_epoch_;

    std::uint64_t left_ = 0;  ///< messages still to make
    std::uint64_t made_ = 0;
    std::optional<LineNumber> line_;
    NodeId node_;
    std::optional<NodeId> home_;              ///< if set, the only node that this client uses
    std::optional<std::uint64_t> node_life_;  ///< when the line was opened
    bool ticking_ = false;
    bool welcomed_ = false;
    bool leaving_ = false;    ///< bye was sent on this line
    std::size_t cursor_ = 0;  ///< items before it were pushed on this line
    SimTime timeout_until_{0};
    SimTime quiet_until_{0};  ///< after busy or reject
};

}  // namespace anel::simulation
