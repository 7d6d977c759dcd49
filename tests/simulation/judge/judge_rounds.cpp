// Checks each decided round: its numbering, its messages and their order, and its session changes.
#include <algorithm>
#include <format>
#include <tuple>

#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

void Judge::check_round(const DecidedRound& round) const {
    check_numbers(round);
    check_messages(round);
    check_keys(round);
    check_order(round);
    check_runs(round);
    check_file(round);
    for (const auto& change : round.record.changes) {
        const auto before = sessions_.find(change.client_id);
        if (before != sessions_.end() && !change.session) check_end_of_session(round, change.client_id, before->second);
    }
    check_changes(round);
    world_.count("written messages", round.messages.size());
}

void Judge::check_numbers(const DecidedRound& round) const {
    const auto& made = round.record;
    const auto fail = [&](std::string_view what) {
        throw Violation{std::format("S4: round {}: {}", made.round.value, what)};
    };
    if (made.round.value != newest_round() + 1) fail("its number is out of sequence");
    if (round.previous_hash != newest_hash()) fail("it is not chained to the previous round");
    std::uint64_t first = 1;
    std::uint64_t end = 0;
    WallTime wall_us = 0;
    if (!rounds_.empty()) {
        const auto& last = rounds_.back();
        first = last.record.first.value + last.record.count;
        end = last.offset + last.record.text.size();
        wall_us = last.record.wall_us;
    }
    if (made.first.value != first) fail(std::format("its first sequence is {}, not {}", made.first.value, first));
    if (made.wall_us < wall_us && wall_us - made.wall_us <= clock_wrong_from_us)
        fail("its timestamp is earlier than the previous round's");
    if (round.offset < end) fail("its text overlaps the previous round");
    if (round.offset > end && !round.may_leave_gap) fail("there is a gap before its text");
    const bool ends_period = period_of(made.wall_us) != period_of(wall_us);
    const bool may_serve_a_hello = world_.plan.config.remote_ledger;
    if (made.count == 0 && made.changes.empty() && !ends_period && !may_serve_a_hello && !may_be_empty_)
        fail("it is empty, and there was no reason to record it");
}

std::int64_t Judge::period_of(WallTime time) const {
    const auto seconds = static_cast<std::int64_t>(world_.plan.config.rotation.seconds);
    return seconds == 0 ? 0 : time / 1'000'000 / seconds;
}

const Judge::DecidedRound* Judge::last_with_text() const {
    const auto found = std::find_if(rounds_.rbegin(), rounds_.rend(), [](auto& one) { return one.record.count > 0; });
    return found == rounds_.rend() ? nullptr : &*found;
}

/// Checks that the output is rotated by the first round of a new period, and by a round that requests a rotation.
void Judge::check_file(const DecidedRound& round) const {
    const auto* text = last_with_text();
    if (!text) return;
    const auto& record = round.record;
    const bool asked = std::any_of(record.changes.begin(), record.changes.end(), [&](const SessionChange& change) {
        return change.client_id.starts_with(rotate_prefix) && change.session &&
               change.session->session_epoch == record.round;
    });
    const auto period = period_of(record.wall_us);
    if (!asked && (period == period_of(text->record.wall_us) || periods_.contains(period))) return;
    // The holder's replica may already have rotated its output, for a round that the log lost in a rollback.
    const bool is_first_after_restore = restored_to_ && text->record.round <= *restored_to_;
    if (round.file == text->file && !(world_.plan.config.remote_ledger && is_first_after_restore)) {
        throw Violation{std::format("round {} does not rotate file {}", record.round.value, round.file)};
    }
    if (text == &rounds_.back()) world_.count(asked ? "files ended on request" : "files ended with their period");
}

void Judge::check_last_period() const {
    const auto& plan = world_.plan;
    // A node whose clock is a few minutes behind the previous holder's may still be in the old rotation period.
    if (plan.config.rotation.seconds != 1 || plan.wall_jump > 0 || plan.wall_jump_mean > Duration{0}) return;
    const auto* text = last_with_text();
    if (text && text->file == rounds_.back().file) {
        throw Violation{std::format("liveness: file {} was not rotated at the end of its period", text->file)};
    }
}

void Judge::check_messages(const DecidedRound& round) const {
    if (round.messages.size() != round.record.count) {
        throw Violation{std::format("S4: round {} has {} messages, but its count is {}", round.record.round.value,
                                    round.messages.size(), round.record.count)};
    }
    std::set<std::string_view> here;
    std::map<std::string, ClientSequence> last;
    for (const auto& message : round.messages) {
        const auto& pushed = known(message.payload);
        // check_keys() judges the repeats of a message that has an idempotency key.
        if (!here.insert(message.payload).second || (pushed.key.empty() && written_.contains(message.payload))) {
            throw Violation{std::format("S3: '{}' was written a second time in round {}", message.payload,
                                        round.record.round.value)};
        }
        if (!pushed.nodes.contains(message.node)) {
            throw Violation{std::format("S5: '{}' was never sent to node {}", message.payload, message.node.value)};
        }
        if (pushed.client_id.empty()) continue;
        const auto session = sessions_.find(pushed.client_id);
        if (session == sessions_.end() || session->second.instance != pushed.instance) {
            throw Violation{std::format("S3: '{}' was written, but its instance has no session", message.payload)};
        }
        const auto& before = last.try_emplace(pushed.client_id, session->second.last).first->second;
        if (pushed.sequence != before.next()) {
            throw Violation{std::format("S4: '{}' follows client sequence {}", message.payload, before.value)};
        }
        last[pushed.client_id] = pushed.sequence;
    }
}

/// Checks that a keyed request is written whole, and only if the ledger does not remember its key.
void Judge::check_keys(const DecidedRound& round) const {
    const auto& limits = world_.plan.config.idempotency;
    std::set<std::string> taken;
    std::size_t young = 0;
    for (std::size_t newer = 0; newer < stored_keys_.size(); ++newer) {
        const auto& [key, stored_at] = stored_keys_[stored_keys_.size() - 1 - newer];
        const bool is_young = world_.true_wall_us() < stored_at + limits.window.count();
        if (newer >= limits.keys_min && !is_young) break;
        taken.insert(key);
        young += is_young ? 1 : 0;
    }
    std::string request;
    for (const auto& message : round.messages) {
        const auto& pushed = known(message.payload);
        if (pushed.key.empty()) continue;
        if (message.payload != pushed.request) {
            if (pushed.request == request) continue;
            throw Violation{std::format("S3: '{}' was written without the start of its request", message.payload)};
        }
        request = pushed.request;
        if (!taken.insert(pushed.key).second)
            throw Violation{std::format("S3: '{}' was written, although its key '{}' is taken", request, pushed.key)};
        if (++young > limits.keys_max)
            throw Violation{"more idempotency keys than the maximum were stored in one window"};
        if (taken.size() < stored_keys_.size()) world_.strike(Fault::key_evicted);
        if (requests_of_key_.contains(pushed.key)) world_.strike(Fault::evicted_key_used_again);
    }
}

/// Checks that messages are sorted by (timestamp, node). If a message would sort before an earlier message of its own
/// client, it takes that earlier message's sort key.
void Judge::check_order(const DecidedRound& round) const {
    using SortKey = std::tuple<Timestamp, std::uint64_t, std::string, std::uint64_t>;
    std::map<std::string, std::pair<Timestamp, std::uint64_t>> raised;
    std::vector<SortKey> keys;
    for (const auto& message : round.messages) {
        const auto& pushed = known(message.payload);
        // Among equals, keyed requests come after all client ids.
        if (!pushed.key.empty()) keys.emplace_back(pushed.timestamp, message.node.value, "~", 0);
        // The node assigns the timestamps of plain text messages, so the judge cannot check their order.
        if (pushed.client_id.empty()) continue;
        const std::pair own{pushed.timestamp, message.node.value};
        auto& highest = raised.try_emplace(pushed.client_id, own).first->second;
        highest = std::max(highest, own);
        keys.emplace_back(highest.first, highest.second, pushed.client_id, pushed.sequence.value);
    }
    if (!std::is_sorted(keys.begin(), keys.end())) {
        throw Violation{std::format("S4: the messages in round {} are not sorted correctly", round.record.round.value)};
    }
}

/// A session may end without a `bye` only if the session table is full and the session has been idle long enough.
void Judge::check_end_of_session(const DecidedRound& round, const std::string& client_id,
                                 const SessionEntry& session) const {
    if (leaving_.contains({client_id, session.instance})) return;
    const auto& config = world_.plan.config;
    world_.strike(Fault::session_retired);
    std::size_t with_new = sessions_.size();
    for (const auto& change : round.record.changes) with_new += change.session && !sessions_.contains(change.client_id);
    const auto idle_us = round.record.wall_us - session.wall_us;
    const auto allowed_us = is_ephemeral(session.instance) ? config.session_busy_us : config.session_idle_us;
    if (with_new > config.sessions && idle_us >= allowed_us) return;
    throw Violation{std::format("S3: round {} evicted the session of {} ({} sessions, idle for {} us)",
                                round.record.round.value, client_id, with_new, idle_us)};
}

/// Checks that each message is in exactly one run (a range of sequence numbers), and that its client owns that run.
void Judge::check_runs(const DecidedRound& round) const {
    const auto& record = round.record;
    std::set<std::uint64_t> covered;
    for (const auto& change : record.changes) {
        for (const auto& run : change.runs) {
            for (auto sequence = run.first.value; sequence < run.first.value + run.count; ++sequence) {
                const auto index = sequence - record.first.value;
                if (index < record.count && known(round.messages[index].payload).client_id == change.client_id &&
                    covered.insert(sequence).second) {
                    continue;
                }
                throw Violation{
                    std::format("round {}: the runs of client {} are wrong", record.round.value, change.client_id)};
            }
        }
    }
    for (const auto& key : record.keys) {
        const auto pushed = [&](std::uint64_t sequence) {
            return known(round.messages.at(sequence - record.first.value).payload);
        };
        for (auto sequence = key.first.value; sequence < key.first.value + key.count; ++sequence) {
            if (pushed(sequence).request != pushed(key.first.value).request || !covered.insert(sequence).second)
                throw Violation{std::format("round {}: a key covers messages of another request", record.round.value)};
        }
    }
    if (covered.size() != record.count) {
        throw Violation{std::format("round {} has {} messages, but its runs cover {}", record.round.value, record.count,
                                    covered.size())};
    }
}

void Judge::apply(const RoundRecord& record, Sessions& sessions) {
    for (const auto& change : record.changes) {
        if (change.session) sessions[change.client_id] = *change.session;
        else sessions.erase(change.client_id);
    }
}

void Judge::check_changes(const DecidedRound& round) const {
    const auto& record = round.record;
    const auto fail = [&](const std::string& id, std::string_view what) {
        throw Violation{std::format("round {}: session of {}: {}", record.round.value, id, what)};
    };
    std::map<std::string, std::pair<ClientSequence, Sequence>> last;
    for (std::size_t index = 0; index < round.messages.size(); ++index) {
        const auto& pushed = known(round.messages[index].payload);
        if (!pushed.client_id.empty()) last[pushed.client_id] = {pushed.sequence, Sequence{record.first.value + index}};
    }
    std::set<std::string> changed;
    for (const auto& change : record.changes) {
        const auto& id = change.client_id;
        if (!changed.insert(id).second && change.session) fail(id, "it was changed twice");  // except to end it
        const auto before = sessions_.find(id);
        const bool existed = before != sessions_.end();
        if (!change.session) continue;
        const auto& now = *change.session;
        if (now.round != record.round) fail(id, "it refers to a different round");
        if (now.instance.value == 0) fail(id, "it has no instance");
        const bool is_new_instance = !existed || before->second.instance != now.instance;
        if (is_new_instance && now.session_epoch != record.round)
            fail(id, "it is new, but its session epoch is not this round");
        if (existed && !is_new_instance && now.session_epoch != before->second.session_epoch &&
            now.session_epoch != record.round)
            fail(id, "its session epoch changed to a different round");
        if (now.inherited > now.last) fail(id, "its inherited client sequence exceeds its last one");
        if (!is_new_instance && now.session_epoch == before->second.session_epoch &&
            now.inherited != before->second.inherited) {
            fail(id, "its inherited client sequence changed");
        }
        const auto wrote = last.find(id);
        if (wrote != last.end()) {
            if (now.last != wrote->second.first || now.sequence != wrote->second.second) {
                fail(id, std::format("it records message {} at sequence {}, but message {} was written at {}",
                                     now.last.value, now.sequence.value, wrote->second.first.value,
                                     wrote->second.second.value));
            }
        } else if (existed && now.last != before->second.last && !(is_new_instance && now.last.value == 0)) {
            fail(id, "its last client sequence changed without a message");
        } else if (!existed && now.last.value != 0) {
            fail(id, "it is new, but its last client sequence is not 0");
        }
    }
    for (const auto& [id, wrote] : last) {
        if (!changed.contains(id)) fail(id, "it has messages in the round, but was not updated");
    }
}

}  // namespace anel::simulation
