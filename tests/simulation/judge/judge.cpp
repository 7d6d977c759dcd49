// Checks the replies that clients receive, and the messages that nodes send.
#include "tests/simulation/judge/judge.hpp"

#include <format>

namespace anel::simulation {

// --- clients -------------------------------------------------------------------------------------

void Judge::pushed(const std::string& payload, const PushedMessage& message, NodeId to) {
    auto& known = pushed_.try_emplace(payload, message).first->second;
    if (known.instance != message.instance) {  // the client was told that its previous instance wrote nothing
        pushed_earlier_[{payload, known.instance}] = known;
        known = message;
    }
    known.nodes.insert(to);
}

const PushedMessage& Judge::known(const std::string& payload) const {
    const auto at = pushed_.find(payload);
    if (at == pushed_.end())
        throw Violation{std::format("S5: '{}' is in the ledger, but no client pushed it", payload)};
    // A restore may return the session to an earlier instance, whose pushes are still queued at a node.
    const auto session = sessions_.find(at->second.client_id);
    if (!was_restored() || session == sessions_.end() || session->second.instance == at->second.instance) {
        return at->second;
    }
    const auto earlier = pushed_earlier_.find({payload, session->second.instance});
    return earlier == pushed_earlier_.end() ? at->second : earlier->second;
}

void Judge::acked(const std::string& payload) {
    const auto at = written_.find(payload);
    if (at == written_.end()) throw Violation{std::format("S2: '{}' was acked, but is not in the ledger", payload)};
    if (at->second.round > durable_) {
        throw Violation{
            std::format("S6: '{}' was acked, but its round {} is not durable", payload, at->second.round.value)};
    }
    world_.count("acked messages");
    acked_.insert(payload);
}

void Judge::acked_as(const std::string& payload, const Ack& ack) const {
    const auto at = written_.find(payload);
    if (at == written_.end()) throw Violation{std::format("S2: '{}' was acked, but is not in the ledger", payload)};
    if (at->second.sequence == ack.sequence && at->second.round == ack.round) return;
    throw Violation{
        std::format("the ack for '{}' reports sequence {} in round {}, but the ledger has sequence {} in round {}",
                    payload, ack.sequence.value, ack.round.value, at->second.sequence.value, at->second.round.value)};
}

void Judge::text_acked(const std::string& payload, Sequence sequence) {
    acked(payload);
    Round round;
    const auto* message = at(sequence, round);
    if (message == nullptr || message->payload != payload) {
        throw Violation{std::format("the OK for '{}' reports sequence {}, but the ledger has {}", payload,
                                    sequence.value, written_.at(payload).sequence.value)};
    }
    if (round > durable_) throw Violation{std::format("S6: this copy of '{}' was acked, but is not durable", payload)};
    acked_at_[sequence] = payload;
}

bool Judge::is_written_at(const std::string& payload, Sequence sequence) const {
    const auto at = written_.find(payload);
    return at != written_.end() && at->second.sequence == sequence;
}

void Judge::text_refused(const std::string& payload, RejectCode code) {
    refused_.emplace(payload, code);
    check_refusal(payload);
}

void Judge::key_conflicted(const std::string& key, const std::string& request) {
    const auto& written = requests_of_key_[key];
    const auto other = std::ranges::find_if(written, [&](const std::string& each) { return each != request; });
    if (other == written.end())
        throw Violation{std::format("S6: '{}' was refused, but no other request has used its key", request)};
    acked(*other);
    world_.count("key conflicts");
}

void Judge::check_refusal(const std::string& payload) const {
    const auto refusal = refused_.find(payload);
    if (refusal == refused_.end() || !written_.contains(payload)) return;
    throw Violation{
        std::format("S6: '{}' was rejected with {}, but is in the ledger", payload, name_of(refusal->second))};
}

void Judge::bye_confirmed(const std::string& client_id, Instance instance) const {
    // The session must have been ended at some point. It may exist again now, because a delayed hello from the same
    // instance can recreate it.
    const auto at = retired_.find({client_id, instance});
    if (at != retired_.end() && at->second <= durable_) return;
    throw Violation{std::format("S6: the bye of client {} was confirmed before it was durable", client_id)};
}

// --- nodes ---------------------------------------------------------------------------------------

const PrintedMessage* Judge::at(Sequence sequence, Round& round) const {
    const auto after = std::upper_bound(rounds_.begin(), rounds_.end(), sequence,
                                        [](Sequence wanted, const auto& each) { return wanted < each.record.first; });
    if (after == rounds_.begin()) return nullptr;
    // An empty round has the same first sequence as the round after it, so skip empty rounds.
    auto found = std::prev(after);
    while (found->record.count == 0 && found != rounds_.begin()) --found;
    const auto index = sequence.value - found->record.first.value;
    if (index >= found->messages.size()) return nullptr;
    round = found->record.round;
    return &found->messages[index];
}

/// Checks every sequence number in an ack, by walking its runs backwards from the last message.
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
                throw Violation{std::format("node {} sent client {} the wrong sequence {} for its message {}",
                                            node.value, ack.client_id, sequence.value, client_sequence.value)};
            }
            world_.count("sequences told");
        }
    }
}

void Judge::replied(NodeId node, const ClientReply& reply) const {
    const auto check = [&](std::string_view client, Sequence sequence, const Round* claimed_round) {
        Round round;
        const auto* message = at(sequence, round);
        if (!message) {
            throw Violation{std::format("S2: node {} acked sequence {} to '{}', but it is not in the ledger",
                                        node.value, sequence.value, client)};
        }
        if (claimed_round && *claimed_round != round) {
            throw Violation{std::format("node {} acked sequence {} in round {}, but it is in round {}", node.value,
                                        sequence.value, claimed_round->value, round.value)};
        }
        if (round > durable_) {
            throw Violation{std::format("S6: node {} acked round {}, but the last durable round is {}", node.value,
                                        round.value, durable_.value)};
        }
        reported_durable_ = std::max(reported_durable_, round);
        return message;
    };
    if (const auto* ack = std::get_if<Ack>(&reply)) {
        const auto* message = check(ack->client_id, ack->sequence, &ack->round);
        const auto& pushed = known(message->payload);
        if (pushed.client_id != ack->client_id || pushed.sequence != ack->last) {
            throw Violation{std::format("node {} acked message {} of {} as sequence {}, which is message {} of {}",
                                        node.value, ack->last.value, ack->client_id, ack->sequence.value,
                                        pushed.sequence.value, pushed.client_id)};
        }
        check_runs(node, *ack);
        world_.count("acks");
    } else if (const auto* ok = std::get_if<TextOk>(&reply)) {
        check("", ok->sequence, nullptr);
        world_.count("text acks");
    } else if (const auto* keyed = std::get_if<KeyedAck>(&reply)) {
        check(keyed->client_id, keyed->first, &keyed->round);
        for (const auto& other : keyed->others) check(keyed->client_id, other.first, &keyed->round);
    } else if (const auto* reject = std::get_if<Reject>(&reply)) {
        world_.count(std::format("reject {}", name_of(reject->code)));
    } else if (std::holds_alternative<Busy>(reply)) {
        world_.count("busy");
    }
}

void Judge::token_sent(Process process, const Token& token) {
    const auto [at, fresh] = hops_.try_emplace({token.epoch, token.hop}, process);
    if (!fresh && at->second != process) {
        throw Violation{std::format("S1: two tokens: hop {} of epoch {} was sent by node {} and by node {}",
                                    token.hop.value, token.epoch.value, at->second.value, process.value)};
    }
}

void Judge::reported_durable(NodeId node, Round round) const {
    if (round > durable_) {
        throw Violation{std::format("S6: node {} reported round {} as durable, but the last durable round is {}",
                                    node.value, round.value, durable_.value)};
    }
    reported_durable_ = std::max(reported_durable_, round);
}

void Judge::granted(NodeId node, const Grant& grant) {
    // A frozen candidate may learn of its grant after later epochs have begun. Grants can therefore appear out of
    // order, so only check that no epoch is granted twice.
    if (!granted_.insert(grant.epoch).second) {
        throw Violation{std::format("S1: node {} was granted epoch {}, which had already been granted", node.value,
                                    grant.epoch.value)};
    }
}

void Judge::snapshot_taken(NodeId node, const Snapshot& snapshot) const {
    if (snapshot.round.value < forgotten_) return;
    auto sessions = forgotten_sessions_;
    auto sequence = forgotten_sequence_;
    std::vector<StoredKey> keys;  // all simulated keys are in one scope, so the oldest is evicted first
    for (const auto& round : rounds_) {
        if (round.record.round > snapshot.round) break;
        apply(round.record, sessions);
        std::ranges::copy_if(round.record.keys, std::back_inserter(keys), &KeyDigest::client, &StoredKey::digest);
        sequence.value = round.record.first.value + round.record.count - 1;
    }
    const auto remembered =
        std::min(keys.size(), std::max(world_.plan.config.idempotency.keys_min, snapshot.keys.size()));
    keys.erase(keys.begin(), keys.end() - static_cast<std::ptrdiff_t>(remembered));
    if (keys != snapshot.keys.to_vector()) {
        throw Violation{std::format("node {}'s snapshot of round {} has other keys than the ledger", node.value,
                                    snapshot.round.value)};
    }
    const Sessions taken{snapshot.sessions.begin(), snapshot.sessions.end()};
    if (snapshot.round.value > newest_round() || taken != sessions || sequence != snapshot.sequence) {
        throw Violation{
            std::format("node {}'s snapshot of round {} does not match the ledger ({} sessions, expected {})",
                        node.value, snapshot.round.value, taken.size(), sessions.size())};
    }
}

}  // namespace anel::simulation
