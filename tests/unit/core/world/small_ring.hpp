// A small ring of complete nodes, with an instant network and an in-memory ledger. It shows that the modules work
// together. For random faults, delays and crashes, see the simulator in tests/simulation.
#pragma once

#include <boost/test/unit_test.hpp>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "ring/core/node.hpp"

namespace anel::testing {

/// The shared ledger, which keeps every decided round in order.
struct MemoryLedger {
    struct Segment {
        Epoch epoch;
        bool sealed = false;
    };
    std::vector<Segment> segments;
    std::vector<RoundResult> rounds;
    std::string output;
    Round durable;
    std::uint64_t beats = 0;
    bool disk_full = false;
    bool space_for_segments = false;      ///< new segments can be created even if the disk is full
    std::uint64_t rounds_in_file = 0;     ///< the output rotates after this many rounds; 0 means never
    std::vector<std::uint64_t> files{0};  ///< the number of rounds before each output file

    /// Returns the size and the last write time of the newest output file.
    OutputFill fill() const {
        OutputFill fill{.last_us = tip().wall_us};
        for (auto round = files.back(); round < rounds.size(); ++round) fill.bytes += rounds[round].output_bytes;
        return fill;
    }
    Tip tip() const {
        Tip tip;
        tip.segment = {segments.size()};
        if (!segments.empty()) tip.epoch = segments.back().epoch;
        if (rounds.empty()) return tip;
        tip.round = rounds.back().round;
        tip.sequence = {rounds.back().first.value + rounds.back().count - 1};
        tip.wall_us = rounds.back().wall_us;
        return tip;
    }
    History read(Round applied) const {
        return {std::nullopt, {rounds.begin() + static_cast<std::ptrdiff_t>(applied.value), rounds.end()}, tip()};
    }
    bool writable(SegmentNumber segment) const {
        return segment.value == segments.size() && !segments[segment.value - 1].sealed;
    }
    void add_segment(Epoch epoch) {
        if (!segments.empty()) segments.back().sealed = true;
        segments.push_back({epoch, false});
    }
};

struct SmallRing {
    using Link = std::pair<NodeId, LinkId>;
    struct Host {
        NodeConfig config;
        Incarnation incarnation;
        std::optional<Node> node;
        bool deregistered = false;
        bool stopped = false;  ///< the node has issued the Stop action
        std::map<std::string, std::vector<ClientReply>> replies;
        std::size_t steps = 0;
    };
    struct Mail {
        NodeId to;
        Incarnation incarnation;
        Input input;
    };

    MemoryLedger ledger;
    std::map<NodeId, Host> hosts;
    std::map<std::string, Link> bound;  ///< listening links, by address
    std::map<Link, Link> peers;         ///< maps each end of a connected link to the other end
    std::deque<Mail> mail;
    std::deque<Mail> unread;                      ///< inputs that wait for frozen nodes
    Duration link_delay{0};                       ///< the latency of each message on a link
    Duration ledger_delay{0};                     ///< the latency of each reply from a remote ledger
    Duration poll_delay{0};                       ///< replaces ledger_delay for polls of the segment state
    std::set<NodeId> unanswered;                  ///< the ledger executes these nodes' requests but never replies
    std::multimap<Instant, Mail> late;            ///< delayed inputs, by arrival time
    std::set<NodeId> cut;                         ///< these nodes can neither send nor receive messages
    std::set<std::pair<NodeId, NodeId>> apart;    ///< these pairs cannot reach each other (lower id first)
    std::set<NodeId> deaf;                        ///< these nodes answer calls, but their links never come up
    std::set<NodeId> barred;                      ///< these nodes answer calls, but refuse incoming links
    std::set<std::pair<NodeId, NodeId>> one_way;  ///< links from the first node to the second never come up
    std::set<NodeId> frozen;                      ///< these nodes are alive but do not run; see freeze()
    std::set<NodeId> stuck;                       ///< these nodes' syncs never complete
    std::set<NodeId> without_space;               ///< these nodes have no disk space for a new segment
    std::function<bool(const Control&)> lose;     ///< returns true for control messages that should be dropped
    std::function<void(NodeId)> decided;          ///< called after each decided round; may kill the node
    Instant now{std::chrono::seconds{100}};
    std::uint64_t lives = 0;
    bool outcome_not_last = false;  ///< set if a node violated the contract of Action
    bool tokens_lost = false;
    std::size_t hops = 0;
    std::size_t checkpoints = 0;
    std::size_t asked_to_decide = 0;
    std::size_t looks = 0;  ///< how often nodes have polled the segment state

    explicit SmallRing(std::size_t count, const NodeConfig& base = {}) {
        for (std::uint64_t id = 0; id < count; ++id) {
            hosts[{id}].config = base;
            hosts[{id}].config.self = {id};
        }
    }
    Moment moment() const { return {now, now.time_since_epoch().count()}; }

    void boot(std::uint64_t id) {
        auto& host = hosts[{id}];
        host.incarnation = {++lives};
        host.stopped = host.deregistered = false;
        host.node.emplace(host.config, host.incarnation, ledger.read({}), std::mt19937_64{lives}, moment());
        for (const auto& [other, unused] : hosts) {
            if (other.value != id) post(other, living());
        }
    }
    /// Returns the contents of the register.
    [[nodiscard]] LivingNodes living() const {
        LivingNodes found{frozen, ledger.beats};
        for (const auto& [id, host] : hosts) {
            if (host.node && !host.deregistered) found.nodes.insert(id);
        }
        return found;
    }
    void boot_all() {
        for (const auto& [id, host] : hosts) boot(id.value);
    }
    void boot_all_but(std::uint64_t one) {
        for (const auto& [id, host] : hosts) {
            if (id.value != one) boot(id.value);
        }
    }
    void kill(std::uint64_t id) {
        hosts[{id}].node.reset();
        const auto links = peers;
        for (const auto& [link, peer] : links) {
            if (link.first == NodeId{id}) disconnect(link);
        }
    }
    /// Pauses a node, but keeps its connections open. @return the node, to be passed to thaw()
    [[nodiscard]] std::optional<Node> freeze(std::uint64_t id) {
        frozen.insert({id});
        auto node = std::move(hosts[{id}].node);
        hosts[{id}].node.reset();
        return node;
    }
    void thaw(std::uint64_t id, std::optional<Node> node) {
        frozen.erase({id});
        hosts[{id}].node = std::move(node);
        mail.insert(mail.end(), unread.begin(), unread.end());  // requeued for nodes that are still frozen
        unread.clear();
        step({id}, Ticked{});
    }
    void disconnect(const Link& link) {
        const auto found = peers.find(link);
        if (found == peers.end()) return;
        const auto peer = found->second;
        peers.erase(link);
        peers.erase(peer);
        post(peer.first, LinkDropped{peer.second});
    }
    void post(NodeId to, Input input) { mail.push_back({to, hosts[to].incarnation, std::move(input)}); }
    bool reachable(NodeId from, NodeId to) const {
        return !cut.contains(from) && !cut.contains(to) && !apart.contains(std::minmax(from, to));
    }

    void step(NodeId id, Input input) {
        std::optional<Input> next = std::move(input);
        while (next) {
            auto& host = hosts[id];
            if (!host.node) return;
            ++host.steps;
            const auto actions = host.node->step(*next, moment());
            next.reset();
            for (std::size_t index = 0; index < actions.size(); ++index) {
                auto outcome = perform(id, host, actions[index]);
                if (!host.node) return;
                if (!outcome || answers_late(id, *outcome)) continue;
                if (index + 1 != actions.size()) outcome_not_last = true;
                next = std::move(outcome);
            }
        }
    }

    bool answers_late(NodeId id, const Input& outcome) {
        if (std::holds_alternative<LinkBound>(outcome)) return false;
        if (unanswered.contains(id)) return true;
        if (ledger_delay > Duration{0}) late.emplace(now + ledger_delay, Mail{id, hosts[id].incarnation, outcome});
        return ledger_delay > Duration{0};
    }

    std::optional<Input> perform(NodeId id, Host& host, const Action& action) {
        return std::visit([&](const auto& kind) { return act(id, host, kind); }, action);
    }
    std::optional<Input> act(NodeId id, Host& host, const SendControl& send) {
        if (!reachable(id, send.to) || !hosts[send.to].node || (lose && lose(send.message))) return {};
        post(send.to, ControlArrived{id, host.incarnation, send.message});
        return {};
    }
    std::optional<Input> act(NodeId id, Host& host, const BindLink& bind) {
        const auto address = std::to_string(id.value) + "." + std::to_string(host.incarnation.value) + "." +
                             std::to_string(bind.link.value);
        bound[address] = {id, bind.link};
        return LinkBound{bind.link, address};
    }
    std::optional<Input> act(NodeId id, Host&, const ConnectLink& connect) {
        const auto found = bound.find(connect.address);
        if (found == bound.end() || peers.contains(found->second) || !hosts[found->second.first].node) return {};
        if (deaf.contains(id) || deaf.contains(found->second.first)) return {};
        if (one_way.contains({id, found->second.first})) return {};
        if (barred.contains(found->second.first)) {
            post(id, LinkDropped{connect.link});
            return {};
        }
        peers[{id, connect.link}] = found->second;
        peers[found->second] = {id, connect.link};
        return {};
    }
    std::optional<Input> act(NodeId id, Host&, const CloseLink& close) {
        std::erase_if(bound, [&](const auto& entry) { return entry.second == Link{id, close.link}; });
        disconnect({id, close.link});
        return {};
    }
    std::optional<Input> act(NodeId id, Host&, const SendLink& send) {
        const auto found = peers.find({id, send.link});
        if (found == peers.end() || !reachable(id, found->second.first)) return {};
        if (std::holds_alternative<Token>(send.message)) {
            if (tokens_lost) return {};
            ++hops;
        }
        const auto [to, link] = found->second;
        if (link_delay == Duration{0}) post(to, LinkArrived{link, send.message});
        else late.emplace(now + link_delay, Mail{to, hosts[to].incarnation, LinkArrived{link, send.message}});
        return {};
    }
    std::optional<Input> act(NodeId, Host& host, const ReplyClient& reply) {
        host.replies[reply.connection.routing_id].push_back(reply.reply);
        return {};
    }
    std::optional<Input> act(NodeId id, Host&, const ReadRegister&) {
        post(id, living());
        return {};
    }
    std::optional<Input> act(NodeId, Host&, const SendHeartbeat&) {
        ++ledger.beats;
        return {};
    }
    std::optional<Input> act(NodeId, Host& host, const Deregister&) {
        host.deregistered = true;
        return {};
    }
    std::optional<Input> act(NodeId id, Host&, const AskGrant& ask) {
        const auto tip = ledger.tip();
        if (tip.epoch > ask.highest_named) return GrantRefused{tip.epoch};
        const bool no_space = ledger.disk_full && !ledger.space_for_segments;
        if (no_space || without_space.contains(id)) return GrantRefused{tip.epoch, true};
        ledger.add_segment(ask.highest_named.next());
        ledger.durable = tip.round;
        return Granted{{ask.highest_named.next(), {ledger.segments.size()}}, ledger.read(ask.applied)};
    }
    std::optional<Input> act(NodeId, Host&, const CatchUp& ask) { return CaughtUp{ledger.read(ask.applied)}; }
    std::optional<Input> act(NodeId id, Host& host, const DecideRound& ask) {
        const auto& record = ask.record;
        ++asked_to_decide;
        if (!ledger.writable(ask.segment) || record.round != ledger.tip().round.next())
            return RoundRefused{DecideRefusal::epoch_must_end};
        if (ledger.disk_full) return RoundRefused{DecideRefusal::disk_full};
        if (ledger.rounds_in_file != 0 && ledger.rounds.size() - ledger.files.back() >= ledger.rounds_in_file) {
            return OutputFull{record};
        }
        if (host.config.rotation.seconds != 0 && host.config.rotation.begins_file(ledger.fill(), record)) {
            return OutputFull{record};
        }
        BOOST_REQUIRE_EQUAL(record.first.value, ledger.tip().sequence.value + 1);
        ledger.rounds.push_back({ask.segment, record.round, record.first, record.count, record.wall_us,
                                 record.text.size(), record.changes});
        ledger.output += record.text;
        if (decided) decided(id);
        return RoundWritten{};
    }
    std::optional<Input> act(NodeId id, Host&, const MakeDurable& make) {
        if (stuck.contains(id)) return {};
        ledger.durable = std::max(ledger.durable, make.round);
        post(id, BecameDurable{make.round});
        return {};
    }
    std::optional<Input> act(NodeId, Host&, const RotateSegment& rotate) {
        if (!ledger.writable(rotate.current)) return RoundRefused{DecideRefusal::epoch_must_end};
        if (ledger.disk_full && !ledger.space_for_segments) return RoundRefused{DecideRefusal::disk_full};
        if (rotate.new_output) ledger.files.push_back(ledger.rounds.size());
        ledger.add_segment(ledger.segments.back().epoch);
        return Rotated{{ledger.segments.size()}};
    }
    std::optional<Input> act(NodeId, Host&, const WriteCheckpoint&) {
        ++checkpoints;
        return {};
    }
    std::optional<Input> act(NodeId id, Host&, const CheckFreeSpace&) {
        if (!ledger.disk_full) post(id, FreeSpaceFound{});
        return {};
    }
    std::optional<Input> act(NodeId id, Host& host, const ReadSegmentState& ask) {
        ++looks;
        if (poll_delay == Duration{0}) return state_of(ask.segment);
        late.emplace(now + poll_delay, Mail{id, host.incarnation, SegmentStateRead{ask.segment, {}}});
        return {};
    }
    SegmentStateRead state_of(SegmentNumber segment) const {
        return {segment, {!ledger.writable(segment), ledger.tip().round, ledger.durable}};
    }
    std::optional<Input> act(NodeId, Host& host, const Stop&) {
        host.stopped = true;
        return {};
    }

    void deliver() {
        for (std::size_t count = 0; !mail.empty(); ++count) {
            BOOST_REQUIRE_MESSAGE(count < 200'000, "the nodes exchange messages endlessly while no time passes");
            auto next = std::move(mail.front());
            mail.pop_front();
            if (auto* read = std::get_if<SegmentStateRead>(&next.input)) *read = state_of(read->segment);
            if (frozen.contains(next.to)) unread.push_back(next);
            else if (hosts[next.to].incarnation == next.incarnation) step(next.to, next.input);
        }
    }
    std::optional<Instant> next_wakeup() const {
        std::optional<Instant> soonest;
        if (!late.empty()) soonest = late.begin()->first;
        for (const auto& [id, host] : hosts) {
            const auto due = host.node ? host.node->next_wakeup() : std::nullopt;
            if (due && (!soonest || *due < *soonest)) soonest = due;
        }
        return soonest;
    }
    void run(Duration time) {
        const auto until = now + time;
        deliver();
        for (auto due = next_wakeup(); due && *due <= until; due = next_wakeup()) {
            now = std::max(now, *due);
            for (; !late.empty() && late.begin()->first <= now; late.erase(late.begin()))
                mail.push_back(late.begin()->second);
            deliver();
            for (auto& [id, host] : hosts) {
                if (!host.node || !host.node->next_wakeup() || *host.node->next_wakeup() > now) continue;
                // A few consecutive wakeups are normal. Any more would mean that the node is spinning.
                for (int turn = 0; host.node && host.node->next_wakeup() && *host.node->next_wakeup() <= now; ++turn) {
                    BOOST_REQUIRE_MESSAGE(turn < 4, "node " << id.value << " was woken in phase "
                                                            << name_of(host.node->status().phase)
                                                            << " and immediately asks for another wakeup");
                    step(id, Ticked{});
                }
            }
            deliver();
        }
        now = until;
    }
    void say(std::uint64_t id, const std::string& from, const Blob& frame) {
        step({id}, ClientArrived{{from, {}}, frame, Sender::at(from)});
    }

    NodeStatus status(std::uint64_t id) const { return hosts.at({id}).node->status(); }
    std::size_t running() const {
        std::size_t count = 0;
        for (const auto& [id, host] : hosts) count += host.node && host.node->status().phase == Phase::operational;
        return count;
    }
    template <class Reply>
    std::vector<Reply> told(std::uint64_t id, const std::string& connection) {
        std::vector<Reply> found;
        for (const auto& reply : hosts[{id}].replies[connection]) {
            if (const auto* wanted = std::get_if<Reply>(&reply)) found.push_back(*wanted);
        }
        return found;
    }
};

}  // namespace anel::testing
