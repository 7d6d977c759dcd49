// The judge is the simulator's checker for Anel's safety guarantees. It observes every decided round, reply and token,
// and shares no code with the product.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/protocol/client_protocol.hpp"
#include "common/reading/source.hpp"
#include "ring/core/messages.hpp"
#include "tests/simulation/judge/classic_reader.hpp"
#include "tests/simulation/judge/disk_format.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

/// A message as its client created it. Payloads are unique, so a payload identifies its message.
struct PushedMessage {
    std::string client_id;  ///< empty for plain text and keyed requests
    Instance instance;
    ClientSequence sequence;
    Timestamp timestamp = 0;
    std::set<NodeId> nodes;  ///< the nodes to which it was sent
    std::string key{};       ///< the idempotency key, if any
    std::string request{};   ///< with a key, the first payload of its request
};

class Judge {
public:
    explicit Judge(World& world) : world_{world} {}

    // --- events at clients -----------------------------------------------------------------------
    void pushed(const std::string& payload, const PushedMessage& message, NodeId to);
    /// A client has received an ack for `payload`.
    void acked(const std::string& payload);
    void acked_as(const std::string& payload, const Ack& ack) const;
    void text_acked(const std::string& payload, Sequence sequence);
    [[nodiscard]] bool is_written_at(const std::string& payload, Sequence sequence) const;
    /// A plain text message was rejected, so it must never appear in the ledger.
    void text_refused(const std::string& payload, RejectCode code);
    /// A request was refused because of its key, so another request with that key must be durable.
    void key_conflicted(const std::string& key, const std::string& request);
    /// Returns true if a simulated client with this instance declares its session ephemeral.
    [[nodiscard]] static bool is_ephemeral(Instance instance) { return instance.value % 2 == 0; }
    /// A client has sent `bye`, so its session may end.
    void said_bye(const std::string& client_id, Instance instance) { leaving_.insert({client_id, instance}); }
    void bye_confirmed(const std::string& client_id, Instance instance) const;
    /// Returns whether the session with epoch `later` directly replaced the session with epoch `earlier`.
    [[nodiscard]] bool took_over(const std::string& client_id, Round later, Round earlier) const {
        const auto found = predecessors_.find({client_id, later});
        return found != predecessors_.end() && found->second == earlier;
    }

    // --- what nodes do ---------------------------------------------------------------------------
    void replied(NodeId node, const ClientReply& reply) const;
    void token_sent(Process process, const Token& token);
    void reported_durable(NodeId node, Round round) const;
    void granted(NodeId node, const Grant& grant);
    void snapshot_taken(NodeId node, const Snapshot& snapshot) const;
    /// The ledger has requested a checkpoint, which may require an empty round.
    void checkpoint_requested() { may_be_empty_ = true; }

    // --- what happens in the ledger (judge_history.cpp) ------------------------------------------
    void decided(StoredRound stored);
    /// Notes that all rounds up to this one would survive a power cut.
    void became_durable(Round round);
    enum class Cause { power_cut, operator_ };
    /// Resets the history after a power cut or a restore. The ledger now ends with the round that has `base_hash`,
    /// followed by `rounds`. Only the operator may roll back acked messages.
    void recovered(std::uint64_t base_hash, std::vector<StoredRound> rounds, Cause cause);
    /// A grant has discarded the rounds after the one with this hash. None of them may have been durable.
    void rounds_discarded(std::uint64_t last_hash);
    /// The ledger has been migrated to a replicated log, where epochs restart at 1.
    void migrated();
    /// A machine has copied a round from the replicated log to its data folder.
    void copied(const std::string& process, const StoredRound& round) const;
    /// Checks that `text` is what belongs at this offset of the output.
    void check_text(std::uint64_t offset, std::string_view text) const;
    /// A rotated file was deliberately deleted, so it may be missing from now on.
    void removed(std::uint64_t file) { removed_.insert(file); }
    struct FileSizes {
        std::uint64_t text = 0;
        std::uint64_t index = 0;
    };
    /// Checks that retention was allowed to delete this file. @param sizes  the folder's current files, by number
    void check_pruned(std::uint64_t file, StoredLimits limits, const std::map<std::uint64_t, FileSizes>& sizes);
    /// Checks a round that a reader received. `before` is the reader's cursor before that round.
    void check_read_round(const std::string& reader, const Cursor& before, const RoundText& given,
                          bool must_be_durable) const;

    [[nodiscard]] Round newest() const { return {newest_round()}; }
    [[nodiscard]] std::uint64_t newest_hash() const { return rounds_.empty() ? 0 : rounds_.back().hash; }
    [[nodiscard]] Round durable() const { return durable_; }
    [[nodiscard]] Sequence last_sequence() const;
    [[nodiscard]] std::uint64_t output_bytes() const { return text_.size(); }
    /// Returns whether the ledger currently contains the round with this hash.
    [[nodiscard]] bool has(std::uint64_t hash) const;
    [[nodiscard]] bool was_restored() const { return restored_to_.has_value(); }
    [[nodiscard]] bool was_removed(std::uint64_t file) const { return removed_.contains(file); }
    /// Returns whether all messages in the range [first, end) were in files that have been deleted.
    [[nodiscard]] bool are_removed(Sequence first, Sequence end) const;

    /// Drops older rounds, which have already been checked, to bound memory use in very long simulations.
    void forget_below(Round round);
    void check_acked_written() const;
    /// Checks that all text has been rotated. Call this after the ring has been idle for a whole rotation period.
    void check_last_period() const;

private:
    using Sessions = std::map<std::string, SessionEntry>;
    struct WrittenMessage {
        Round round;
        Sequence sequence;
    };
    struct DecidedRound : StoredRound {
        explicit DecidedRound(StoredRound stored);
        std::vector<PrintedMessage> messages;
        bool was_durable = false;
        WallTime true_us = 0;  ///< the simulation's time (not a node's clock) when it was decided
    };

    void add(const DecidedRound& round);
    /// Rebuilds the judge's state so that the ledger ends with the round that has this hash.
    void rebuild_up_to(std::uint64_t hash);
    void check_round(const DecidedRound& round) const;
    void check_numbers(const DecidedRound& round) const;
    void check_messages(const DecidedRound& round) const;
    void check_order(const DecidedRound& round) const;
    void check_changes(const DecidedRound& round) const;
    void check_end_of_session(const DecidedRound& round, const std::string& client_id,
                              const SessionEntry& session) const;
    void check_keys(const DecidedRound& round) const;
    void check_runs(const DecidedRound& round) const;
    void check_runs(NodeId node, const Ack& ack) const;
    void check_file(const DecidedRound& round) const;
    /// Returns an upper bound on the size of each output file, in the history that ends with this hash.
    [[nodiscard]] std::map<std::uint64_t, FileSizes> sizes_up_to(std::uint64_t hash) const;
    [[nodiscard]] std::int64_t period_of(WallTime time) const;
    /// Returns the last round that has text, or null if the judge remembers none.
    [[nodiscard]] const DecidedRound* last_with_text() const;
    static void apply(const RoundRecord& record, Sessions& sessions);
    void check_refusal(const std::string& payload) const;
    [[nodiscard]] const PushedMessage& known(const std::string& payload) const;
    [[nodiscard]] std::uint64_t newest_round() const { return forgotten_ + rounds_.size(); }
    [[nodiscard]] const PrintedMessage* at(Sequence sequence, Round& round) const;

    World& world_;
    std::unordered_map<std::string, PushedMessage> pushed_;
    std::map<std::pair<std::string, Instance>, PushedMessage> pushed_earlier_;  ///< pushes by earlier instances
    /// The first copy of each message. There can be more only if its idempotency key was evicted.
    std::unordered_map<std::string, WrittenMessage> written_;
    std::map<std::string, std::vector<std::string>> requests_of_key_;  ///< those that were written, in order
    std::vector<std::pair<std::string, WallTime>> stored_keys_;  ///< each idempotency key and its time, oldest first
    std::set<std::string> acked_;
    std::map<Sequence, std::string> acked_at_;  ///< the payloads whose ack named a sequence
    std::unordered_map<std::string, RejectCode> refused_;
    std::vector<DecidedRound> rounds_;                            ///< all rounds except the oldest `forgotten_`
    std::unordered_map<std::uint64_t, DecidedRound> all_rounds_;  ///< by hash, including rounds that were rolled back
    std::string text_;  ///< the whole output, with zeros in the gaps between rounds
    Round durable_;
    std::set<std::uint64_t> removed_;   ///< the output files that were deliberately deleted
    std::optional<Round> restored_to_;  ///< the last round that survived the latest restore
    std::set<std::int64_t> periods_;    ///< the rotation periods in which a round was decided
    bool may_be_empty_ = false;
    std::uint64_t forgotten_ = 0;
    Sequence forgotten_sequence_;
    Sessions forgotten_sessions_;
    Sessions sessions_;
    std::map<std::pair<std::string, Instance>, Round> retired_;
    std::map<std::pair<std::string, Round>, Round> predecessors_;  ///< each session's previous epoch, or 0
    mutable Round reported_durable_;
    std::set<Epoch> granted_;
    std::map<std::pair<Epoch, Hop>, Process> hops_;
    std::set<std::pair<std::string, Instance>> leaving_;
};

}  // namespace anel::simulation
