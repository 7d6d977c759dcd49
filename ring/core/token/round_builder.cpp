#include "ring/core/token/round_builder.hpp"

#include <map>
#include <queue>
#include <set>
#include <string_view>
#include <tuple>

#include "common/text/utc_time.hpp"
#include "ring/core/output_format.hpp"

namespace anel {
namespace {

/// A candidate message for this round, with its sort key.
struct Item {
    Timestamp time = 0;  ///< the timestamp to sort by, which choose_messages() may raise
    NodeId rank;         ///< the node id to sort by, which choose_messages() may replace
    NodeId node;         ///< the node that received the message
    ClientSequence sequence;
    Message message;
};

/// A batch and the node that submitted it.
struct Batch {
    NodeId node;
    PushRequest push;
};

/// One client's requests from all bids.
struct ClientShare {
    const SessionEntry* session = nullptr;
    std::vector<Batch> batches;
    std::vector<Item> items;
    std::optional<Instance> hello;
    bool hello_is_ephemeral = false;
    std::optional<Instance> bye;
    SequenceRuns written;
};

/// A keyed push whose key is new.
struct KeyedShare {
    KeyDigest digest;
    std::string_view client_id;
    std::size_t bytes = 0;
    std::vector<Item> items{};
    SequenceRuns written{};
};

/// The messages of one client, or of one keyed push, that are still to be written.
struct Run {
    std::span<const Item> items;
    std::size_t rank = 0;  ///< breaks ties: first the clients by id, and then the keyed pushes in order of arrival
    std::string_view client_id;
    SequenceRuns* written = nullptr;
    /// The sort key of the first message.
    [[nodiscard]] auto key() const { return std::tuple{items.front().time, items.front().rank.value, rank}; }
};

class Builder {
public:
    explicit Builder(Context& context) : context_{context} {
        record_.round = context.tip.round.next();
        record_.first = context.tip.sequence.next();
        record_.wall_us = time_of_round(context.now.wall_us, context.tip.wall_us);
        if (is_jsonl(context.config.format)) time_ = utc_text(record_.wall_us);
        sessions_after_ = context.sessions.size();
    }

    std::optional<RoundRecord> build(std::vector<Bid> bids) {
        std::sort(bids.begin(), bids.end(), [](const Bid& left, const Bid& right) { return left.node < right.node; });
        for (const auto& bid : bids) read(bid);
        for (auto& [client_id, share] : shares_) choose_messages(share);
        write_in_order();
        change_sessions();
        store_keys();
        // A node submits an empty bid when it needs a round to confirm that its tables are current
        // (Clients::judge_by_round).
        const bool is_wanted = context_.config.polls_disturb_writer() &&
                               std::ranges::any_of(bids, [](const Bid& bid) { return bid.entries.empty(); });
        if (record_.count == 0 && record_.changes.empty() && !is_wanted && !context_.round_is_due())
            return std::nullopt;
        return std::move(record_);
    }

private:
    void read(const Bid& bid) {
        std::size_t chunk = 0;
        std::size_t offset = 0;
        for (const auto& entry : bid.entries) {
            while (chunk < bid.chunks.size() && offset == bid.chunks[chunk].size()) {
                ++chunk;
                offset = 0;
            }
            if (chunk == bid.chunks.size() || entry.bytes > bid.chunks[chunk].size() - offset) return;
            const auto frame = bid.chunks[chunk].bytes().subspan(offset, entry.bytes);
            offset += entry.bytes;
            // Only the round's writer decodes the frames, so nodes running different versions cannot disagree about the
            // round's contents. If a newer node accepted a frame that we cannot decode, we skip it, and its client is
            // told to resume after its last written message.
            const auto request = decode_taken(frame);
            if (request) read(bid.node, entry, *request);
        }
    }

    void read(NodeId node, const BidEntry& entry, const ClientRequest& request) {
        std::visit(
            Overloaded{
                [&](const PushRequest& push) { read(node, entry, push); },
                [&](const KeyedPush& push) { read(node, entry, push); },
                [&](const HelloRequest& hello) {
                    auto& share = share_of(hello.client_id);
                    // Accept the hello only if the session is the same as when the receiving node checked it.
                    // Otherwise, a stale hello from a paused node could steal the session from a newer instance.
                    const bool judged_by_this =
                        entry.session_epoch == (share.session ? share.session->session_epoch : Round{});
                    if (share.hello || hello.sent.value != 0 || !judged_by_this) return;
                    share.hello = hello.instance;
                    share.hello_is_ephemeral = hello.ephemeral;
                },
                [&](const ByeRequest& bye) {
                    auto& share = share_of(bye.client_id);
                    const auto* session = share.session;
                    if (session && session->instance == bye.instance && session->session_epoch == entry.session_epoch) {
                        share.bye = bye.instance;
                    }
                },
                [&](const KeyedBatch&) {},  // its pushes are bid one by one
                [&](const StatusRequest&) {},
                [&](const NodesRequest&) {},
                [&](const CompareRequest&) {},
            },
            request);
    }

    void read(NodeId node, const BidEntry& entry, const PushRequest& push) {
        auto& share = share_of(push.client_id);
        const auto* session = share.session;
        if (!session || session->session_epoch != entry.session_epoch || session->instance != push.instance) return;
        // An earlier instance of this client has already used these sequence numbers.
        if (push.first <= session->inherited) return;
        share.batches.push_back({node, push});
    }

    /// All messages of a keyed push sort by the first one's timestamp, so they get consecutive sequences.
    void read(NodeId node, const BidEntry& entry, const KeyedPush& push) {
        if (!entry.key || context_.keys.find(*entry.key) != nullptr) return;
        if (!context_.keys.has_room_for(*entry.key, keyed_.size())) return;
        KeyedShare share{*entry.key, push.client_id, push.messages.size()};
        MessageReader reader{push};
        while (const auto message = reader.try_next()) {
            const auto time = share.items.empty() ? message->timestamp : share.items.front().time;
            share.items.push_back({time, node, node, {}, *message});
        }
        if (reader.done() && new_keys_.insert(entry.key->id()).second) keyed_.push_back(std::move(share));
    }

    ClientShare& share_of(std::string_view client_id) {
        const auto found = shares_.find(client_id);
        if (found != shares_.end()) return found->second;
        auto& share = shares_[std::string{client_id}];
        share.session = context_.sessions.find(client_id);
        return share;
    }

    /// Collects the client's unwritten messages. The receiving node has already validated each batch, but if one still
    /// fails to decode, the whole batch is skipped.
    static void list(ClientShare& share) {
        std::size_t count = 0;
        for (const auto& batch : share.batches) count += batch.push.count;
        share.items.reserve(count);
        for (const auto& [node, push] : share.batches) {
            const auto before = share.items.size();
            auto sequence = push.first;
            MessageReader reader{push};
            for (; const auto message = reader.try_next(); sequence = sequence.next()) {
                if (sequence <= share.session->last) continue;
                share.items.push_back({message->timestamp, node, node, sequence, *message});
            }
            if (!reader.done()) share.items.resize(before);
        }
    }

    /// Drops duplicate messages, keeping the one from the lowest node id. Also drops all messages after a gap in the
    /// client's sequence numbers. Then adjusts the sort keys so that no message sorts before the client's previous one.
    static void choose_messages(ClientShare& share) {
        list(share);
        auto& items = share.items;
        if (items.empty()) return;
        const auto by_sequence = [](const Item& left, const Item& right) {
            return std::tie(left.sequence, left.node) < std::tie(right.sequence, right.node);
        };
        if (!std::is_sorted(items.begin(), items.end(), by_sequence)) {
            std::stable_sort(items.begin(), items.end(), by_sequence);
        }
        auto expected = share.session->last.next();
        std::size_t taken = 0;
        for (std::size_t index = 0; index < items.size(); ++index) {
            if (items[index].sequence < expected) continue;
            if (items[index].sequence > expected) break;
            if (taken != index) items[taken] = items[index];
            ++taken;
            expected = expected.next();
        }
        items.resize(taken);
        for (std::size_t index = 1; index < taken; ++index) {
            const auto& before = items[index - 1];
            auto& item = items[index];
            if (std::tie(item.time, item.rank) < std::tie(before.time, before.rank)) {
                item.time = before.time;
                item.rank = before.rank;
            }
        }
    }

    /// Merges the clients' already sorted messages by (time, node, client id), and appends them to the record.
    void write_in_order() {
        std::vector<Run> runs;
        std::size_t bytes = 0;
        for (auto& [client_id, share] : shares_) {
            if (share.items.empty()) continue;
            for (const auto& batch : share.batches) bytes += batch.push.messages.size();
            bytes += share.items.size() * usual_bytes_around_message(context_.config.format);
            runs.push_back({share.items, runs.size(), client_id, &share.written});
        }
        for (auto& share : keyed_) {
            bytes += share.bytes + share.items.size() * usual_bytes_around_message(context_.config.format);
            runs.push_back({share.items, runs.size(), share.client_id, &share.written});
        }
        record_.text.reserve(bytes + 64);
        const auto later = [](const Run* left, const Run* right) { return left->key() > right->key(); };
        std::priority_queue<Run*, std::vector<Run*>, decltype(later)> waiting{later};
        for (auto& run : runs) waiting.push(&run);
        while (!waiting.empty()) {
            auto* run = waiting.top();
            waiting.pop();
            // To save heap operations, keep writing this client's messages until another client's message is next in
            // order.
            do {
                write_first(*run);
            } while (!run->items.empty() && (waiting.empty() || later(waiting.top(), run)));
            if (!run->items.empty()) waiting.push(run);
        }
        if (record_.count > 0) append_round_end(record_.text, context_.config.format);
    }

    void write_first(Run& run) {
        const Item& item = run.items.front();
        run.items = run.items.subspan(1);
        const Sequence sequence{record_.first.value + record_.count};
        ++record_.count;
        append_message(record_.text, context_.config.format,
                       {item.node, run.client_id, item.sequence, sequence, record_.round, item.message, time_});
        append_run(*run.written, {sequence, 1});
    }

    /// A run of texts with made-up keys gets a single entry, because the token carries every entry around the ring.
    void store_keys() {
        auto& keys = record_.keys;
        for (const auto& share : keyed_) {
            ANEL_ASSERT(share.written.size() == 1);
            const auto [first, count] = share.written.front();
            const StoredKey key{share.digest, first, count, record_.round, record_.wall_us};
            if (!keys.empty() && keys.back().is_continued_by(key)) ++keys.back().count;
            else keys.push_back(key);
        }
        std::ranges::sort(keys, {}, &StoredKey::first);
    }

    void change_sessions() {
        for (auto& [client_id, share] : shares_) {
            SessionChange change{client_id, std::nullopt, std::move(share.written)};
            if (share.session) change.session = *share.session;
            if (!share.items.empty()) {
                change.session->last = share.items.back().sequence;
                change.session->sequence = Sequence{change.runs.back().end().value - 1};
            }
            const bool begins = share.hello && greet(share, change);
            const bool ends = share.bye && change.session && change.session->instance == *share.bye;
            if (share.items.empty() && !begins && !ends) continue;
            if (change.session) {
                change.session->round = record_.round;
                change.session->wall_us = std::max<WallTime>(record_.wall_us, 1);
                if (begins) change.session->is_ephemeral = share.hello_is_ephemeral;
            }
            // If a client writes messages and ends its session in the same round, record two separate changes. The
            // first records its last message, so that the client can be acked, and the second ends the session.
            if (!ends || !share.items.empty()) record_.changes.push_back(std::move(change));
            if (!ends) continue;
            record_.changes.push_back({client_id, std::nullopt, {}});
            --sessions_after_;
        }
    }

    /// Creates a session for a client that has not pushed yet, or transfers the existing session to the new instance.
    /// Returns true if anything changed.
    bool greet(const ClientShare& share, SessionChange& change) {
        if (change.session) {
            if (change.session->instance == *share.hello) return false;
            change.session->instance = *share.hello;
            change.session->session_epoch = record_.round;
            change.session->inherited = change.session->last;
            return true;
        }
        const std::string family{family_of(change.client_id)};
        const auto limit = context_.config.sessions;
        const auto of_family = size_of(family);
        if (!may_add_session(sessions_after_, of_family, limit)) {
            // Each family (client ids with the same prefix) has a quota. If evicting other families' sessions would not
            // bring this family under its quota, evict a session from this family instead.
            if (!make_room(may_add_session(of_family, of_family, limit) ? "" : family)) return false;
        }
        ++sessions_after_;
        if (!family.empty()) ++size_of(family);
        change.session = SessionEntry{*share.hello, record_.round, {}, {}, record_.round, record_.wall_us, {}};
        return true;
    }

    /// Returns an upper bound on when a session was last used. If a wrong clock gave the session a future timestamp,
    /// returns the first valid timestamp among the sessions that were used after it.
    [[nodiscard]] WallTime last_use(std::list<SessionTable::Entry>::const_iterator session) const {
        const auto end = context_.sessions.by_idleness().end();
        const auto known = std::find_if(
            session, end, [this](const SessionTable::Entry& one) { return one.second.wall_us <= record_.wall_us; });
        return known == end ? record_.wall_us : known->second.wall_us;
    }

    /// Evicts the session that is least likely to be missed. Returns false if none qualifies.
    /// @param family  if not empty, only sessions in this family are considered
    bool make_room(const std::string& family) {
        const auto& config = context_.config;
        if (retire_idlest_ephemeral(family, config.ephemeral_abandoned_us)) return true;
        if (retire_idlest(family, config.resumable_abandoned_us)) return true;
        if (retire_idlest_ephemeral(family, 0)) {
            context_.early_eviction_at = context_.now.steady;
            return true;
        }
        // If a burst of ephemeral sessions has filled the table, some will be idle in a moment.
        const bool is_burst = 2 * context_.sessions.ephemeral().size() >= config.sessions;
        return !is_burst && retire_idlest(family, config.session_idle_us);
    }

    bool retire_idlest_ephemeral(const std::string& family, std::int64_t idle_us) {
        const auto& sessions = context_.sessions.ephemeral();
        auto& idle = idle_ephemeral_.try_emplace(family, sessions.begin()).first->second;
        for (; idle != sessions.end() && !is_busy((*idle)->second); ++idle) {
            if (std::abs(record_.wall_us - (*idle)->second.wall_us) < idle_us) return false;
            if (retire((*idle)->first, family)) return true;
        }
        return false;
    }

    /// A session that was busy when the ring failed stays busy until its client has had time to reconnect, however
    /// long the outage was.
    [[nodiscard]] bool is_busy(const SessionEntry& session) const {
        const auto margin = context_.config.session_busy_us;
        const auto was_used_at = [&](WallTime time) {
            return time - margin < session.wall_us && session.wall_us <= time;
        };
        const bool are_reconnecting =
            context_.now.steady < context_.view_began_at + std::chrono::microseconds{3 * margin};
        return was_used_at(record_.wall_us) || (are_reconnecting && was_used_at(context_.before_view_us));
    }

    bool retire_idlest(const std::string& family, std::int64_t idle_us) {
        const auto& sessions = context_.sessions.by_idleness();
        for (auto& idle = idle_.try_emplace(family, sessions.begin()).first->second; idle != sessions.end(); ++idle) {
            if (record_.wall_us - last_use(idle) < idle_us) return false;
            if (!idle->second.is_ephemeral && retire(idle->first, family)) return true;
        }
        return false;
    }

    /// Ends a session and returns true, unless it is in another family or its client has a request in this round.
    bool retire(const std::string& client_id, const std::string& family) {
        if (!client_id.starts_with(family) || shares_.contains(client_id) || !retired_.insert(client_id).second)
            return false;
        record_.changes.push_back({client_id, std::nullopt, {}});
        --sessions_after_;
        if (const std::string its{family_of(client_id)}; !its.empty()) --size_of(its);
        return true;
    }

    /// Returns the number of sessions in a family, including this round's changes so far.
    std::size_t& size_of(const std::string& family) {
        return families_.try_emplace(family, context_.sessions.size_of(family)).first->second;
    }

    Context& context_;
    RoundRecord record_;
    std::string time_;  ///< the round's formatted time
    std::map<std::string, ClientShare, std::less<>> shares_;
    std::vector<KeyedShare> keyed_;
    std::set<KeyDigest::Id> new_keys_;
    std::size_t sessions_after_ = 0;
    std::map<std::string, std::size_t> families_;  ///< see size_of()
    std::set<std::string_view> retired_;
    /// The positions at which the searches for an idle session resume, for each family.
    std::map<std::string, std::list<SessionTable::Entry>::const_iterator> idle_;
    std::map<std::string, std::list<const SessionTable::Entry*>::const_iterator> idle_ephemeral_;
};

}  // namespace

std::optional<RoundRecord> build_round(Context& context, std::vector<Bid> bids) {
    return Builder{context}.build(std::move(bids));
}

}  // namespace anel
