// The checkers: they stand outside, see every decision, answer and token, and share no code with the product.
#pragma once

#include <map>
#include <set>
#include <string>
#include <unordered_map>
#include <vector>

#include "common/client_protocol.hpp"
#include "common/reading/source.hpp"
#include "ring/core/messages.hpp"
#include "tests/simulation/judge/classic_reader.hpp"
#include "tests/simulation/judge/disk_format.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

/// A message as its client made it. Payloads are unique, so a payload names its message.
struct PushedMessage {
    std::string client_id;  ///< empty: plain text, anonymous
    Instance instance;
    ClientSequence sequence;
    Timestamp timestamp = 0;
    std::set<NodeId> nodes;  ///< where copies were sent to
};

class Judge {
public:
    explicit Judge(World& world) : world_{world} {}

    // --- what clients do and hear ----------------------------------------------------------------
    void pushed(const std::string& payload, const PushedMessage& message, NodeId to);
    /// The client of `payload` was told that it is durable.
    void acked(const std::string& payload);
    void acked_as(const std::string& payload, const Ack& ack) const;
    void text_acked(const std::string& payload, Sequence sequence);
    /// The sender of this plain text was told that it is not written, and never will be.
    void text_refused(const std::string& payload, RejectCode code);
    /// Returns true if a simulated client with this instance declares its session ephemeral.
    [[nodiscard]] static bool is_ephemeral(Instance instance) { return instance.value % 2 == 0; }
    /// The client says that its session may end.
    void said_bye(const std::string& client_id, Instance instance) { leaving_.insert({client_id, instance}); }
    void byed(const std::string& client_id, Instance instance) const;
    /// Whether the session with the epoch `later` has taken over the one with the epoch `earlier`, with none between.
    [[nodiscard]] bool took_over(const std::string& client_id, Round later, Round earlier) const {
        const auto found = predecessors_.find({client_id, later});
        return found != predecessors_.end() && found->second == earlier;
    }

    // --- what nodes do ---------------------------------------------------------------------------
    void replied(NodeId node, const ClientReply& reply) const;
    void token_sent(Process process, const Token& token);
    void vouched(NodeId node, Round round) const;
    void granted(NodeId node, const Grant& grant);
    void snapshot_taken(NodeId node, const Snapshot& snapshot) const;
    /// The ledger asks for a checkpoint, which may need a round with nothing in it.
    void segments_pile_up() { may_be_empty_ = true; }

    // --- what happens in the ledger (judge_history.cpp) ------------------------------------------
    void decided(StoredRound stored);
    /// All rounds up to this one would survive a power cut.
    void became_durable(Round round);
    enum class Cause { power_cut, operator_ };
    /// The ledger has these rounds now, after the one with this hash. Only the operator may take back what was acked.
    void found(std::uint64_t base_hash, std::vector<StoredRound> rounds, Cause cause);
    /// A grant has left out the rounds after the one with this hash. Nobody may have been told that they are durable.
    void left_out(std::uint64_t last_hash);
    /// The ledger continues in a log, whose epochs begin with 1 again.
    void migrated();
    /// A machine writes a round of the log to its own folder.
    void copied(const std::string& process, const StoredRound& round) const;
    /// The output has this text at this offset, or is given it.
    void check_text(std::uint64_t offset, std::string_view text) const;
    /// A rotated file of the output may be missing from now on.
    void removed(std::uint64_t file) { removed_.insert(file); }
    struct FileSizes {
        std::uint64_t text = 0;
        std::uint64_t index = 0;
    };
    /// Retention removes a file of a folder. @param sizes  of what the folder has now, by the numbers of the files
    void check_pruned(std::uint64_t file, StoredLimits limits, const std::map<std::uint64_t, FileSizes>& sizes);
    /// A reader at this cursor gets a round.
    void given(const std::string& reader, const Cursor& before, const RoundText& given, bool must_be_durable) const;

    [[nodiscard]] Round newest() const { return {newest_round()}; }
    [[nodiscard]] std::uint64_t newest_hash() const { return rounds_.empty() ? 0 : rounds_.back().hash; }
    [[nodiscard]] Round durable() const { return durable_; }
    [[nodiscard]] Sequence last_sequence() const;
    [[nodiscard]] std::uint64_t output_bytes() const { return text_.size(); }
    /// Whether the ledger has the round with this hash now.
    [[nodiscard]] bool has(std::uint64_t hash) const;
    [[nodiscard]] bool was_restored() const { return restored_to_.has_value(); }
    [[nodiscard]] bool was_removed(std::uint64_t file) const { return removed_.contains(file); }
    /// Whether the files with the messages from `first` up to before `end` were removed.
    [[nodiscard]] bool are_removed(Sequence first, Sequence end) const;

    /// For worlds of very many rounds: what came before is right, and nobody asks for it any more.
    void forget_below(Round round);
    void check_acked_written() const;
    /// All has been quiet for longer than a period: no text is left in a file that is not rotated.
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
        WallTime true_us = 0;  ///< when it was decided
    };

    void add(const DecidedRound& round);
    /// The ledger ends with the round that has this hash.
    void go_to(std::uint64_t hash);
    void check_round(const DecidedRound& round) const;
    void check_numbers(const DecidedRound& round) const;
    void check_messages(const DecidedRound& round) const;
    void check_order(const DecidedRound& round) const;
    void check_changes(const DecidedRound& round) const;
    void check_end_of_session(const DecidedRound& round, const std::string& client_id,
                              const SessionEntry& session) const;
    void check_runs(const DecidedRound& round) const;
    void check_runs(NodeId node, const Ack& ack) const;
    void check_file(const DecidedRound& round) const;
    /// The most that each file of the output can have in the history that ends with the round of this hash.
    [[nodiscard]] std::map<std::uint64_t, FileSizes> sizes_up_to(std::uint64_t hash) const;
    [[nodiscard]] std::int64_t period_of(WallTime time) const;
    /// Null: no round that is remembered has text.
    [[nodiscard]] const DecidedRound* last_with_text() const;
    static void apply(const RoundRecord& record, Sessions& sessions);
    void check_refusal(const std::string& payload) const;
    [[nodiscard]] const PushedMessage& known(const std::string& payload) const;
    [[nodiscard]] std::uint64_t newest_round() const { return forgotten_ + rounds_.size(); }
    [[nodiscard]] const PrintedMessage* at(Sequence sequence, Round& round) const;

    World& world_;
    std::unordered_map<std::string, PushedMessage> pushed_;
    std::map<std::pair<std::string, Instance>, PushedMessage> pushed_earlier_;  ///< by other instances
    std::unordered_map<std::string, WrittenMessage> written_;
    std::set<std::string> acked_;
    std::unordered_map<std::string, RejectCode> refused_;
    std::vector<DecidedRound> rounds_;                      ///< behind those forgotten
    std::unordered_map<std::uint64_t, DecidedRound> ever_;  ///< by their hashes, also those that were taken back
    std::string text_;                                      ///< the whole output, with zeros between the rounds
    Round durable_;
    std::set<std::uint64_t> removed_;   ///< files of the output
    std::optional<Round> restored_to_;  ///< the newest round that the last restore left
    std::set<std::int64_t> periods_;    ///< that had a round
    bool may_be_empty_ = false;
    std::uint64_t forgotten_ = 0;
    Sequence forgotten_sequence_;
    Sessions forgotten_sessions_;
    Sessions sessions_;
    std::map<std::pair<std::string, Instance>, Round> retired_;
    std::map<std::pair<std::string, Round>, Round> predecessors_;  ///< of sessions, by their session epochs; 0: none
    mutable Round vouched_;
    std::set<Epoch> granted_;
    std::map<std::pair<Epoch, Hop>, Process> hops_;
    std::set<std::pair<std::string, Instance>> leaving_;
};

}  // namespace anel::simulation
