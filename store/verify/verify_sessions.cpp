#include "store/verify/verify_sessions.hpp"

#include <format>

#include "common/text/plural.hpp"

namespace anel {
namespace {

std::optional<std::string> fault_of(const SessionChange& change, const SessionEntry& now, const SessionEntry* before,
                                    Round round, Sequence last) {
    const auto& client = change.client_id;
    if (now.session_epoch > round || now.sequence > last || now.round > round) {
        return std::format("the session of client {} refers to a later round or sequence", client);
    }
    if (!change.runs.empty() && change.runs.back().end() != now.sequence.next()) {
        return std::format("the sequence ranges recorded for client {} do not end at its last message", client);
    }
    if (!before) return std::nullopt;
    if (now.session_epoch < before->session_epoch ||
        (now.session_epoch == before->session_epoch && now.instance != before->instance)) {
        return std::format(
            "the session of client {} is inconsistent: its epoch went backwards, or its instance changed within an "
            "epoch",
            client);
    }
    if (now.last < before->last || now.sequence < before->sequence) {
        return std::format("the message count of client {} goes backwards, from {} to {}", client, before->last.value,
                           now.last.value);
    }
    if ((now.last > before->last) != (now.sequence > before->sequence)) {
        return std::format("the message count and the last sequence of client {} do not advance together", client);
    }
    return std::nullopt;
}

}  // namespace

std::optional<std::string> SessionVerifier::take(Round round, Sequence first, std::uint64_t count,
                                                 const std::vector<SessionChange>& changes,
                                                 const std::vector<StoredKey>& keys) {
    const Sequence last{first.value + count - 1};
    std::uint64_t written = 0;
    for (const auto& key : keys) {
        if (key.round != round || key.first < first || key.first.value + key.count > last.value + 1)
            return "an idempotency key refers to messages of another round";
        written += key.count;
    }
    bool all_known = true;
    for (const auto& change : changes) {
        const auto known = table_.find(change.client_id);
        const SessionEntry* before = known != table_.end() && known->second ? &*known->second : nullptr;
        if (change.session) {
            if (auto fault = fault_of(change, *change.session, before, round, last)) return fault;
            const std::uint64_t from = before ? before->last.value : 0;
            all_known = all_known && (before || known != table_.end() || complete_);
            written += change.session->last.value - from;
            if (before && !change.runs.empty() && messages_in(change.runs) != change.session->last.value - from) {
                return std::format("client {} wrote {}, but was assigned {}", change.client_id,
                                   plural(change.session->last.value - from, "message"),
                                   plural(messages_in(change.runs), "sequence"));
            }
        } else {
            all_known = false;  // the client may have written messages in the round that ended its session
        }
        table_[change.client_id] = change.session;
    }
    if (all_known && written != count) {
        return std::format("it has {}, but the client sessions account for {}", plural(count, "message"), written);
    }
    return std::nullopt;
}

std::optional<std::string> SessionVerifier::compare(const Snapshot& snapshot) {
    std::map<std::string_view, const SessionEntry*> theirs;
    for (const auto& [client, session] : snapshot.sessions) {
        theirs.emplace(client, &session);
    }
    for (const auto& [client, session] : table_) {
        const auto found = theirs.find(client);
        if ((found != theirs.end()) != session.has_value() || (session && !(*found->second == *session))) {
            return std::format("checkpoint {} and the journal disagree about client {}", snapshot.round.value, client);
        }
    }
    for (const auto& [client, session] : snapshot.sessions) {
        if (!table_.contains(client)) {
            if (complete_) {
                return std::format("checkpoint {} lists client {}, but the journal does not", snapshot.round.value,
                                   client);
            }
            table_.emplace(client, session);
        }
    }
    complete_ = true;
    return std::nullopt;
}

}  // namespace anel
