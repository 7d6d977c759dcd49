#include "tests/simulation/judge/judge.hpp"

#include <fmt/format.h>

namespace anel::simulation {

// --- clients -------------------------------------------------------------------------------------

void Judge::pushed(const std::string& payload, const PushedMessage& message, NodeId to) {
    auto& known = pushed_.try_emplace(payload, message).first->second;
    if (known.instance != message.instance) {  // it was told that the one before wrote nothing
        pushed_earlier_[{payload, known.instance}] = known;
        known = message;
    }
    known.nodes.insert(to);
}

const PushedMessage& Judge::known(const std::string& payload) const {
    const auto at = pushed_.find(payload);
    if (at == pushed_.end()) throw Violation{fmt::format("S5: forged: nobody pushed '{}'", payload)};
    // A restore may give the session back to an earlier instance, whose pushes still wait at a node.
    const auto session = sessions_.find(at->second.client_id);
    if (!was_restored() || session == sessions_.end() || session->second.instance == at->second.instance) {
        return at->second;
    }
    const auto earlier = pushed_earlier_.find({payload, session->second.instance});
    return earlier == pushed_earlier_.end() ? at->second : earlier->second;
}

void Judge::acked(const std::string& payload) {
    const auto at = written_.find(payload);
    if (at == written_.end()) throw Violation{fmt::format("S2: '{}' is acked and not in the ledger", payload)};
    if (at->second.round > durable_) {
        throw Violation{fmt::format("S6: '{}' is acked, its round {} is not durable", payload, at->second.round.value)};
    }
    world_.count("acked messages");
    acked_.insert(payload);
}

void Judge::acked_as(const std::string& payload, const Ack& ack) const {
    const auto at = written_.find(payload);
    if (at == written_.end()) throw Violation{fmt::format("S2: '{}' is acked and not in the ledger", payload)};
    if (at->second.sequence == ack.sequence && at->second.round == ack.round) return;
    throw Violation{fmt::format("an ack of '{}' says sequence {} round {}, the ledger {} and {}", payload,
                                ack.sequence.value, ack.round.value, at->second.sequence.value,
                                at->second.round.value)};
}

void Judge::text_acked(const std::string& payload, Sequence sequence) {
    acked(payload);
    if (written_.at(payload).sequence == sequence) return;
    throw Violation{fmt::format("an OK of '{}' says sequence {}, the ledger {}", payload, sequence.value,
                                written_.at(payload).sequence.value)};
}

void Judge::text_refused(const std::string& payload, RejectCode code) {
    refused_.emplace(payload, code);
    check_refusal(payload);
}

void Judge::check_refusal(const std::string& payload) const {
    const auto refusal = refused_.find(payload);
    if (refusal == refused_.end() || !written_.contains(payload)) return;
    throw Violation{
        fmt::format("S6: '{}' was refused with {}, and is in the ledger", payload, name_of(refusal->second))};
}

void Judge::byed(const std::string& client_id, Instance instance) const {
    // An old hello of the same instance may have made the session once more since; so not: there is none.
    const auto at = retired_.find({client_id, instance});
    if (at != retired_.end() && at->second <= durable_) return;
    throw Violation{fmt::format("S6: client {} was told bye, its session's end is not durable", client_id)};
}

// --- nodes ---------------------------------------------------------------------------------------

const PrintedMessage* Judge::at(Sequence sequence, Round& round) const {
    const auto after = std::upper_bound(rounds_.begin(), rounds_.end(), sequence,
                                        [](Sequence wanted, const auto& each) { return wanted < each.record.first; });
    if (after == rounds_.begin()) return nullptr;
    // Rounds without messages name the first sequence of the next one; step over them.
    auto found = std::prev(after);
    while (found->record.count == 0 && found != rounds_.begin()) --found;
    const auto index = sequence.value - found->record.first.value;
    if (index >= found->messages.size()) return nullptr;
    round = found->record.round;
    return &found->messages[index];
}

/// No ack names a wrong sequence: counted back from its last message, each one is where the runs say.
void Judge::check_runs(NodeId node, const Ack& ack) const {
    auto client_sequence = ack.last;
    for (auto run = ack.runs.rbegin(); run != ack.runs.rend(); ++run) {
        for (auto left = run->count; left > 0; --left, --client_sequence.value) {
            const Sequence sequence{run->first.value + left - 1};
            if (sequence <= forgotten_sequence_) return;
            Round round;
            const auto* message = at(sequence, round);
            const auto* pushed = message ? &known(message->payload) : nullptr;
            if (!pushed || pushed->client_id != ack.client_id || pushed->sequence != client_sequence) {
                throw Violation{fmt::format("node {} tells {} the wrong ledger sequence {} for its message {}",
                                            node.value, ack.client_id, sequence.value, client_sequence.value)};
            }
            world_.count("sequences told");
        }
    }
}

void Judge::replied(NodeId node, const ClientReply& reply) const {
    const auto check = [&](std::string_view client, Sequence sequence, const Round* said) {
        Round round;
        const auto* message = at(sequence, round);
        if (!message) {
            throw Violation{fmt::format("S2: node {} acks {} to '{}', which is not in the ledger", node.value,
                                        sequence.value, client)};
        }
        if (said && *said != round) {
            throw Violation{fmt::format("node {} acks sequence {} as of round {}, it is of {}", node.value,
                                        sequence.value, said->value, round.value)};
        }
        if (round > durable_) {
            throw Violation{
                fmt::format("S6: node {} acks round {}, durable are {}", node.value, round.value, durable_.value)};
        }
        vouched_ = std::max(vouched_, round);
        return message;
    };
    if (const auto* ack = std::get_if<Ack>(&reply)) {
        const auto* message = check(ack->client_id, ack->sequence, &ack->round);
        const auto& pushed = known(message->payload);
        if (pushed.client_id != ack->client_id || pushed.sequence != ack->last) {
            throw Violation{fmt::format("node {} acks {} of {} as ledger sequence {}, which is {} of {}", node.value,
                                        ack->last.value, ack->client_id, ack->sequence.value, pushed.sequence.value,
                                        pushed.client_id)};
        }
        check_runs(node, *ack);
        world_.count("acks");
    } else if (const auto* ok = std::get_if<TextOk>(&reply)) {
        check("", ok->sequence, nullptr);
        world_.count("text acks");
    } else if (const auto* reject = std::get_if<Reject>(&reply)) {
        world_.count(fmt::format("reject {}", name_of(reject->code)));
    } else if (std::holds_alternative<Busy>(reply)) {
        world_.count("busy");
    }
}

void Judge::token_sent(Process process, const Token& token) {
    const auto [at, fresh] = hops_.try_emplace({token.epoch, token.hop}, process);
    if (!fresh && at->second != process) {
        throw Violation{fmt::format("S1: two tokens: hop {} of epoch {} was sent by node {} and by node {}",
                                    token.hop.value, token.epoch.value, at->second.value, process.value)};
    }
}

void Judge::vouched(NodeId node, Round round) const {
    if (round > durable_) {
        throw Violation{fmt::format("S6: node {} says round {} is durable, durable are {}", node.value, round.value,
                                    durable_.value)};
    }
    vouched_ = std::max(vouched_, round);
}

void Judge::granted(NodeId node, const Grant& grant) {
    // A frozen candidate may hear of its grant when newer ones were made; but each epoch is granted once.
    if (!granted_.insert(grant.epoch).second) {
        throw Violation{
            fmt::format("S1: node {} was granted epoch {}, which another one has", node.value, grant.epoch.value)};
    }
}

void Judge::snapshot_taken(NodeId node, const Snapshot& snapshot) const {
    if (snapshot.round.value < forgotten_) return;
    auto sessions = forgotten_sessions_;
    auto sequence = forgotten_sequence_;
    for (const auto& round : rounds_) {
        if (round.record.round > snapshot.round) break;
        apply(round.record, sessions);
        sequence.value = round.record.first.value + round.record.count - 1;
    }
    const Sessions taken{snapshot.sessions.begin(), snapshot.sessions.end()};
    if (snapshot.round.value > newest_round() || taken != sessions || sequence != snapshot.sequence) {
        throw Violation{fmt::format("node {}'s snapshot of round {} is not what was decided ({} sessions, {})",
                                    node.value, snapshot.round.value, taken.size(), sessions.size())};
    }
}

}  // namespace anel::simulation
