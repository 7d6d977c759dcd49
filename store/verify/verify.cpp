#include "store/verify/verify.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <optional>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/bad_blocks.hpp"
#include "common/text/plural.hpp"
#include "ring/core/ledger.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/output/output_writer.hpp"
#include "ring/ledger/output/text_state.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/verify/backup_contents.hpp"
#include "store/verify/ledger_files.hpp"
#include "store/verify/verify_output.hpp"

namespace anel {
namespace {

// Verifies the sessions. Each client's messages must appear once and in order, and the per-client counts must add up to
// each round's message count.

class SessionVerifier {
public:
    /// @param complete  true if the journal starts at round 1, so that the verifier sees every session from its start
    explicit SessionVerifier(bool complete) : complete_{complete} {}

    /// Applies the next round's session changes and keys. Returns a description of any inconsistency.
    [[nodiscard]] std::optional<std::string> take(Round round, Sequence first, std::uint64_t count,
                                                  const std::vector<SessionChange>& changes,
                                                  const std::vector<StoredKey>& keys);
    /// Compares the sessions with a checkpoint of the same round, and adds any sessions not seen so far.
    [[nodiscard]] std::optional<std::string> compare(const Snapshot& snapshot);

private:
    bool complete_;
    std::map<std::string, std::optional<SessionEntry>, std::less<>> table_;
};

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

/// One pass over the ledger.
class Verifier {
public:
    Verifier(LedgerSnapshot& snapshot, VerifyScope scope, const TextEnd& from, VerifyReport& report)
        : snapshot_{snapshot}, scope_{scope}, from_{from}, report_{report} {}

    /// Fails with `try_again` if a new epoch has changed the last round. Any other error indicates damage.
    Result<void> run(const Progress& progress) {
        report_.adopted_bytes = view_.file.identity().adopted_bytes;
        check_identities();
        ANEL_TRY(read_checkpoint());
        if (scope_ != VerifyScope::journal) ANEL_TRY(verify_manifest(view_.folders, output_, from_, report_));
        ANEL_TRY(check_journal());
        if (scope_ == VerifyScope::journal) return {};
        snapshot_.close_journal();  // the older text may take hours
        if (report_.is_backup) ANEL_TRY(verify_contents(view_, output_, report_));
        ANEL_TRY(verify_older_text(snapshot_, from_, progress, report_));
        verify_word_indexes(view_, scope_, progress, report_);
        report_discarded_text(view_.folders, report_);
        return {};
    }

private:
    void check_identities() {
        const auto& identity = view_.file.identity();
        report_.folder_kind = view_.folders.kind();
        report_.is_backup = view_.folders.has_backup_files();
        report_.is_of_replica = report_.is_backup && may_be_of_replica(view_.folders).value_or(true);
        const bool is_fault = scope_ != VerifyScope::all_of_any_copy && !report_.is_backup;
        if (!same_file(view_.file.present(), identity.file)) {
            report_.add({.kind = FindingKind::ledger_copied, .is_fault = is_fault, .text = ".anel is a copy"});
        }
        if (!output_.has_newest()) return report_.add({.kind = FindingKind::output_missing, .text = "no output.txt"});
        if (!same_file(output_.identity(), output_of(identity, output_.newest()))) {
            report_.add({.kind = FindingKind::output_replaced, .is_fault = is_fault, .text = "output.txt is a copy"});
        }
        if (!report_.is_restored()) return;
        // Reuse the node's startup error, because it includes a hint.
        if (const auto same = check_files(view_.folders, view_.file, output_); !same) {
            report_.findings.front().text = same.error().cause;
            report_.findings.front().hint = same.error().hint.text;
        }
    }

    Result<void> read_checkpoint() {
        checkpoint_ = ANEL_TRY(snapshot_.checkpoint());
        if (checkpoint_) report_.checkpoint = checkpoint_->mark.round;
        if (checkpoint_ ? checkpoint_->mark == mark_ : !snapshot_.has_checkpoint()) return {};
        const auto damage = checkpoint_is_damaged(view_.folders).error();
        report_.add(
            {.kind = FindingKind::sessions, .text = damage.cause, .hint = view_.folders.suited(damage.hint).text});
        return {};
    }

    Result<void> check_journal() {
        retained_from_ = ANEL_TRY(output_.begin());
        ANEL_TRY(snapshot_.walk_journal({.segment = std::bind_front(&Verifier::begin_segment, this),
                                         .padding = std::bind_front(&Verifier::check_padding, this),
                                         .round = std::bind_front(&Verifier::take_round, this)}));
        Segment* newest = segment_;
        // A copy on another file system can happen to get the original's inode, so do not rely on that alone.
        const bool is_copy =
            report_.has(FindingKind::ledger_copied) || report_.is_backup || scope_ == VerifyScope::all_of_any_copy;
        if (newest != nullptr && !is_copy) ANEL_TRY(check_not_from_backup(view_.folders, *newest));
        report_.last_round = at_.round;
        report_.last_sequence = at_.sequence;
        report_.output_bytes = at_.output_end;
        report_.checked_from = report_.exact_from = std::max(snapshot_.journal_begin().output_end, retained_from_);
        report_.awaits_recovery = newest != nullptr && (newest->from_earlier_boot() || is_torn_.value_or(false));
        if (at_.round < mark_.round) {
            return ledger_damaged(
                std::format("the journal ends with round {}, but a checkpoint has round {}: the files in {}/.anel are "
                            "copies from different points in time",
                            at_.round.value, mark_.round.value, view_.folders.path.string()),
                hints::salvage(view_.folders.path));
        }
        // A single mismatched round could be a manual edit. If several rounds differ and none match, output.txt may be
        // the wrong file, so fail before a repair can overwrite it.
        if (!has_own_text_ && foreign_rounds_ > 1) {
            return modified_externally(
                std::format(
                    "{}/output.txt does not match the journal at the expected offsets: something was inserted or "
                    "removed before byte {}, or the file and .anel are copies from different points in time",
                    view_.folders.path.string(), snapshot_.journal_begin().output_end),
                hints::salvage(view_.folders.path, "if you have the correct file, put it back; otherwise "));
        }
        return check_end(newest);
    }

    /// Checks for extra text after the last round. A running ring always writes a round's record before its text. We
    /// therefore read the output size first and then look for new records. If there are none, the extra text cannot
    /// belong to a new round.
    Result<void> check_end(Segment* newest) {
        const ByteRange after{at_.output_end, ANEL_TRY(output_.size())};
        if (after.end <= after.begin) return {};
        const auto text =
            std::format("the output has {} after the last round", plural(after.end - after.begin, "byte"));
        if ((newest != nullptr && newest->from_earlier_boot()) || report_.is_restored()) {
            report_.add({.kind = FindingKind::trailing,
                         .is_fault = false,
                         .bytes = after,
                         .text = text,
                         .hint = report_.is_backup ? "the backup does not cover them"
                                                   : "they were left by a power cut or a restore"});
            return {};
        }
        if (newest != nullptr && ANEL_TRY(newest->count_records()) > at_.slots) return {};
        if (ANEL_TRY(find_untrimmed_journal(view_)).newest !=
            (newest != nullptr ? newest->number() : SegmentNumber{})) {
            return {};
        }
        // Text that looks like the remains of a lost round could also be forged. Report it as a fault until a node has
        // overwritten it with spaces.
        if (ANEL_TRY(output_.has_torn_round_at(after.begin, view_.file.identity().format))) {
            report_.awaits_recovery = is_torn_.value_or(true);
            report_.add({.kind = FindingKind::trailing,
                         .bytes = after,
                         .text = text + ", and they match no journal record",
                         .hint = "this is typical of a disk failure: start a node, which saves the text and replaces "
                                 "it with blanks"});
            return {};
        }
        report_.add({.kind = FindingKind::appended,
                     .bytes = after,
                     .text = text + ", and the ring did not write them",
                     .hint = hints::repair(view_.folders.path)});
        return {};
    }

    [[nodiscard]] bool continues(const SegmentHeader& header) const {
        return header.base_round == at_.round.value && header.base_sequence == at_.sequence.value &&
               header.base_hash == at_.hash && header.gap_begin == at_.output_end &&
               header.base_offset >= header.gap_begin;
    }

    Result<void> begin_segment(Segment& segment, std::uint64_t slots) {
        const auto& header = segment.header();
        if (std::exchange(segment_, &segment) == nullptr) {
            // The sessions can be reconstructed only from a checkpoint at or after the start of the journal.
            if (segment.base_round() > report_.checkpoint.value_or(Round{}))
                return checkpoint_is_damaged(view_.folders);
            sessions_ = SessionVerifier{header.number == 1};
        }
        ++report_.segments;
        if (!continues(header)) {
            return modified_externally(
                std::format(".anel/journal/{} does not match the previous journal segment", header.number),
                hints::salvage(view_.folders.path));
        }
        const bool is_newest = segment.number() == snapshot_.newest_segment();
        may_lack_padding_ = is_newest && slots == 0;
        if (header.gap_begin != header.base_offset && header.gap_begin >= retained_from_) {
            ++report_.filler_lines;
            report_.filler_bytes += header.base_offset - header.gap_begin;
        }
        at_ = ANEL_TRY(segment.position_at(0));
        ANEL_TRY(compare_checkpoint());
        index_ = at_.round < indexed_ ? ANEL_TRY(IndexReader::open(view_.folders, header.output)) : IndexReader{};
        first_pending_ = is_newest ? slots : ANEL_TRY(written_slots(segment, slots)) + 1;
        return {};
    }

    Result<void> take_round(const JournalRound& round) {
        const auto& record = round.record;
        has_ended_ = has_ended_ || !ANEL_TRY(counts(*segment_, round.end.slots, record));
        if (has_ended_) return {};
        at_ = round.end;
        if (report_.rounds++ == 0) report_.first_round = at_.round;
        report_.messages += record.header.count;
        if (const auto fault =
                sessions_.take(at_.round, {record.header.first}, record.header.count, record.changes, record.keys)) {
            report_sessions(std::format("round {}: {}", at_.round.value, *fault));
        }
        ANEL_TRY(check_round(*segment_, record, at_.slots >= first_pending_));
        if (at_.round <= indexed_) ANEL_TRY(check_entry(round.file, round.entry));
        return compare_checkpoint();
    }

    /// Returns how many records of a closed segment must have their text in the output. A grant may keep a record that
    /// was never decided. It then creates the next segment first, writes the record's text, and finally raises the
    /// durable counter.
    Result<std::uint64_t> written_slots(const Segment& closed, std::uint64_t slots) {
        const std::uint64_t durable = closed.durable();
        if (durable >= slots || report_.is_restored()) return slots;
        if (ANEL_TRY(find_untrimmed_journal(view_)).newest != closed.number().next()) return slots;
        const auto next = ANEL_TRY(view_.open_segment(closed.number().next(), Access::read));
        return next && ANEL_TRY(next->slots()) == 0 ? durable : slots;
    }

    /// Whether a record is part of the ledger. In a restored folder, the last record is ignored if it was never marked
    /// as decided and output.txt has different text at its offset.
    Result<bool> counts(const Segment& segment, std::uint64_t slot, const Record& record) {
        const bool certain = segment.final_slots() || slot <= segment.decided();
        if (certain || !report_.is_restored() || ANEL_TRY(output_.size()) <= record.header.output_offset) return true;
        return !ANEL_TRY(difference(record.text, record.header.output_offset));
    }

    /// @param last  whether the round is at the end of the journal, where its text may be yet to be written
    Result<void> check_round(const Segment& segment, const Record& record, bool last) {
        const auto& header = record.header;
        if (record.text.empty() || header.output_offset < retained_from_) return {};
        auto found = ANEL_TRY(difference(record.text, header.output_offset));
        // The last round may have just been decided, so allow 200 ms for its text to appear.
        for (int attempt = 0; found && last && !report_.is_restored() && attempt < 20; ++attempt) {
            env().sleep(std::chrono::milliseconds{10});
            found = ANEL_TRY(difference(record.text, header.output_offset));
        }
        if (found && last && !segment.final_slots() &&
            ANEL_TRY(find_untrimmed_journal(view_)).newest != segment.number()) {
            return try_again("a new epoch settled the last record during the read");
        }
        const BytesView actual =
            found ? ANEL_TRY(text_.get(read_, header.output_offset, record.text.size())) : as_bytes(record.text);
        // Unlike a reader, the verifier reports unexpected bytes even in the last round.
        const bool is_foreign = classify_text(actual, record.text) == TextState::foreign;
        if (!found || at_.output_end <= ANEL_TRY(output_.size())) {
            has_own_text_ = has_own_text_ || !is_foreign;
            foreign_rounds_ += is_foreign ? 1 : 0;
        }
        if (!found) return {};
        // Track whether all mismatches could be lost writes. A lost write leaves missing or zeroed bytes, and can
        // affect only rounds after the checkpoint.
        is_torn_ = is_torn_.value_or(true) && !is_foreign && at_.round > report_.checkpoint.value_or(Round{});
        // Backups are synced and verified when written, so a mismatch cannot be due to a reboot.
        const PendingRewrite pending{.is_after_reboot = segment.from_earlier_boot() && !report_.is_backup};
        report_.last_round_pending = last && classify_text(actual, record.text, pending) != TextState::foreign;
        report_.add({.kind = FindingKind::differs,
                     .is_fault = !report_.last_round_pending,
                     .file = segment.header().output.number,
                     .bytes = *found,
                     .first = {header.first},
                     .last = at_.sequence,
                     .first_round = at_.round,
                     .last_round = at_.round});
        return {};
    }

    Result<void> check_padding(std::string_view text, std::uint64_t offset, const OutputFile& file) {
        if (segment_->header().gap_begin < retained_from_) return {};
        if (const auto found = ANEL_TRY(difference(text, offset))) {
            is_torn_ = is_torn_.value_or(true) && offset >= mark_.output_end;
            report_.add({FindingKind::differs, !may_lack_padding_, file.number, *found});
        }
        return {};
    }

    Result<void> check_entry(const OutputFile& file, const IndexEntry& wanted) {
        const auto from_record = [](const IndexEntry& one) {
            return std::tie(one.first, one.wall_us, one.output_offset, one.hash, one.count, one.text_bytes,
                            one.text_crc);
        };
        const auto entry = ANEL_TRY(index_.first_intact(wanted.round, wanted.round));
        if (entry && from_record(*entry) == from_record(wanted)) return {};
        report_.add({.kind = FindingKind::index_differs,
                     .file = file.number,
                     .first_round = wanted.round,
                     .last_round = wanted.round});
        return {};
    }

    Result<void> compare_checkpoint() {
        if (!checkpoint_ || checkpoint_->mark.round != at_.round || std::exchange(compared_, true)) return {};
        const auto& mark = checkpoint_->mark;
        if (mark.hash != at_.hash || mark.sequence != at_.sequence) {
            return modified_externally(std::format("checkpoint {} does not agree with the journal", mark.round.value),
                                       hints::salvage(view_.folders.path));
        }
        if (auto fault = sessions_.compare(checkpoint_->snapshot)) report_sessions(std::move(*fault));
        return {};
    }

    /// Only the first fault is reported, because later ones are usually its consequences.
    void report_sessions(std::string text) {
        if (!report_.has(FindingKind::sessions)) report_.add({.kind = FindingKind::sessions, .text = std::move(text)});
    }

    /// Compares the output at `offset` with `text`. Returns the range from the first differing byte to the last, or
    /// nullopt if they match or the file was deleted.
    Result<std::optional<ByteRange>> difference(std::string_view text, std::uint64_t offset) {
        auto actual = as_text(ANEL_TRY(text_.get(read_, offset, text.size())));
        if (actual != text) {
            text_.forget();  // the buffered text may be stale
            actual = as_text(ANEL_TRY(text_.get(read_, offset, text.size())));
        }
        if (actual == text || ANEL_TRY(output_.is_removed(ByteRange{offset, offset + text.size()})))
            return std::nullopt;
        const auto first = std::mismatch(actual.begin(), actual.end(), text.begin(), text.end()).second;
        auto last = text.end();
        if (actual.size() == text.size()) {
            last = std::mismatch(actual.rbegin(), actual.rend(), text.rbegin()).second.base();
        }
        return ByteRange{offset + static_cast<std::uint64_t>(first - text.begin()),
                         offset + static_cast<std::uint64_t>(last - text.begin())};
    }

    LedgerSnapshot& snapshot_;
    VerifyScope scope_;
    TextEnd from_;  ///< text before this position is skipped
    VerifyReport& report_;
    const LedgerView& view_ = snapshot_.view();
    const OutputReader& output_ = snapshot_.output();
    const CheckpointMark& mark_ = snapshot_.mark();
    Round indexed_ = scope_ == VerifyScope::journal ? Round{} : mark_.round;  ///< index entries are checked up to here
    std::optional<Checkpoint> checkpoint_;  ///< the newest checkpoint with readable sessions
    bool compared_ = false;
    SessionVerifier sessions_{true};
    Position at_ = snapshot_.journal_begin();
    bool has_ended_ = false;           ///< the remaining records are not part of the ledger
    std::uint64_t retained_from_ = 0;  ///< the output before this offset was removed
    bool has_own_text_ = false;        ///< at least one round's text is at its expected offset
    unsigned foreign_rounds_ = 0;      ///< the number of rounds that were overwritten with other text
    std::optional<bool> is_torn_;      ///< whether all mismatches could be lost writes; unset if there are none

    // The segment that is being checked.
    Segment* segment_ = nullptr;
    IndexReader index_;
    std::uint64_t first_pending_ = 0;  ///< from this slot on, the text may be yet to be written
    bool may_lack_padding_ = false;
    ReadAhead text_;
    ReadAt read_ = output_.text();
};

VerifyReport concluded(VerifyReport report, const Result<void>& pass, const DataFolder& folder) {
    if (!pass) {
        report.failure = with_repair_hint(folder, pass.error());
        report.add({.kind = FindingKind::damaged, .text = pass.error().cause, .hint = report.failure->hint.text});
    }
    report_bad_blocks(folder, report);
    const auto fault = std::ranges::find_if(report.findings, &VerifyFinding::is_fault);
    if (fault != report.findings.end()) report.difference = fault->line();
    return report;
}

}  // namespace

Result<VerifyReport> verify_ledger(const LedgerView& view, OutputReader& output, VerifyScope scope,
                                   const Progress& progress, const TextEnd& from) {
    return retry_on_race([&]() -> Result<VerifyReport> {
        BadBlocks::take_files();  // a repair may have replaced those blocks since
        VerifyReport report;
        const auto pass = LedgerSnapshot::take(view, output).and_then([&](LedgerSnapshot snapshot) {
            return Verifier{snapshot, scope, from, report}.run(progress);
        });
        if (!pass && (pass.error().code == ErrorCode::try_again || pass.error().code == ErrorCode::unsupported))
            return std::unexpected{pass.error()};
        const auto explained = explain_findings(view, output, report);
        return concluded(std::move(report), pass ? explained : pass, view.folders);
    });
}

Error with_repair_hint(const DataFolder& folder, Error error) {
    if (error.code == ErrorCode::ledger_damaged && error.hint.text.empty()) error.hint = hints::salvage(folder.path);
    error.hint = folder.suited(std::move(error.hint));
    return error;
}

Result<VerifyReport> verify_ledger(const std::filesystem::path& folder, VerifyScope scope, const Progress& progress) {
    auto opened = open_to_read(folder);
    if (opened) return verify_ledger(opened->view(), opened->output, scope, progress);
    const auto code = opened.error().code;
    if (code == ErrorCode::folder_unusable || code == ErrorCode::unsupported) return forward_error(opened);
    return concluded({}, forward_error(opened), ANEL_TRY(DataFolder::open(folder, Intent::enter)));
}

}  // namespace anel
