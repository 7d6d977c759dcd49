#include "store/repair/salvage.hpp"

#include <algorithm>

#include "common/files/io/durable_file.hpp"
#include "ring/core/snapshot_builder.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/output/text_state.hpp"
#include "store/repair/surviving_journal.hpp"
#include "store/verify/backup_contents.hpp"
#include "store/verify/verify_output.hpp"

namespace anel {
namespace {

Position position_of(const TextEnd& end) {
    return {.round = end.round, .sequence = end.sequence, .output_end = end.offset};
}

/// Counts the lines that hold a message. They start with `Mensagem` or, in the `jsonl` format, with a brace.
Result<std::uint64_t> count_messages(const OutputReader& output, const ByteRange& range) {
    std::uint64_t messages = 0;
    char previous = '\n';
    ANEL_TRY(for_each_chunk(output.text(), range, [&](BytesView chunk, std::uint64_t) -> Result<void> {
        for (const char byte : as_text(chunk)) {
            if (std::exchange(previous, byte) == '\n' && (byte == 'M' || byte == '{')) ++messages;
        }
        return {};
    }));
    return messages;
}

/// One pass over the output, oldest file first.
class Salvager {
public:
    Salvager(const LedgerView& view, const OutputReader& output, Salvage& salvage, const Progress& progress)
        : view_{view}, output_{output}, salvage_{salvage}, progress_{progress} {}

    Result<void> run() {
        report_.is_backup = view_.folders.has_backup_files();
        if (!output_.has_newest()) report_.add({.kind = FindingKind::output_missing, .text = "no output.txt"});
        ANEL_TRY(verify_manifest(view_.folders, output_, {}, report_));
        total_bytes_ = ANEL_TRY(output_.size());
        for (const auto& file : output_.manifest()) {
            if (!ANEL_TRY(output_.is_removed(file))) ANEL_TRY(check_file(file));
        }
        ANEL_TRY(check_end());
        if (report_.is_backup) ANEL_TRY(verify_contents(view_, output_, report_));
        report_bad_blocks(view_.folders, report_);
        return explain_findings(view_, output_, report_);
    }

private:
    Result<void> check_file(const OutputFile& file) {
        file_ = file;
        at_ = position_of(end_before(file));
        const bool is_newest = file.number == output_.newest().number;
        file_end_ = is_newest ? total_bytes_ : file.base + ANEL_TRY(output_.size_of(file)).value_or(0);
        TextEnd end{{file.base_round + count_index_entries(view_.folders, file.number)}, {UINT64_MAX}, UINT64_MAX};
        if (!records_.empty()) end.round = std::max(end.round, records_.rbegin()->first);
        if (backed_up_) end.round = std::max(end.round, backed_up_->round);
        if (!is_newest) end = end_before(output_.manifest().after(file.number));
        auto index = ANEL_TRY(IndexReader::open(view_.folders, file));
        for (Round round = at_.round.next(); round <= end.round; round = round.next()) {
            const auto entry = ANEL_TRY(entry_of(round, index));
            if (!entry || entry->output_offset < at_.output_end || entry->output_end() > end.offset ||
                entry->first <= at_.sequence || entry->last() > end.sequence) {
                records_.erase(round);
                continue;
            }
            ANEL_TRY(check_gap(entry->output_offset, {entry->first.value - 1}));
            ANEL_TRY(check_round(*entry));
        }
        return is_newest ? Result<void>{} : check_gap(end.offset, end.sequence);
    }

    [[nodiscard]] bool is_end_of_backup(Round round) const { return backed_up_ && backed_up_->round == round; }

    /// Returns the round's entry according to its record or the index, and drops a record that cannot be trusted.
    Result<std::optional<IndexEntry>> entry_of(Round round, IndexReader& index) {
        const auto indexed = ANEL_TRY(index.first_intact(round, round));
        const auto found = records_.find(round);
        if (found == records_.end()) return !indexed && is_end_of_backup(round) ? backed_up_ : indexed;
        const auto& record = found->second;
        const auto entry = index_entry(record.header, end_.entry);
        if (indexed && indexed->hash == entry.hash) return indexed;
        if (record.is_chained || (!indexed && ANEL_TRY(fits_output(record)))) return entry;
        records_.erase(found);
        return indexed;
    }

    /// Whether the output has the record's text, or at least nothing else in its place.
    Result<bool> fits_output(const SurvivingRecord& record) {
        const auto& header = record.header;
        const ByteRange bytes{header.output_offset, header.output_offset + header.text_bytes};
        if (!record.whole) return ANEL_TRY(crc_of_text(ahead_, read_, bytes)) == header.text_crc;
        const auto found = ANEL_TRY(ahead_.get(read_, bytes.begin, header.text_bytes));
        return classify_text(found, record.whole->text) != TextState::foreign;
    }

    Result<void> check_round(const IndexEntry& entry) {
        const ByteRange bytes{entry.output_offset, entry.output_end()};
        progress_("checking", bytes.end, total_bytes_);
        const auto record = records_.find(entry.round);
        const auto* whole = record != records_.end() && record->second.whole ? &*record->second.whole : nullptr;
        if (record != records_.end() || entry == backed_up_) end_.index.add(file_, entry);
        const bool is_intact = ANEL_TRY(crc_of_text(ahead_, read_, bytes)) == entry.text_crc;
        if (!is_intact && whole != nullptr) add(FindingKind::differs, bytes, entry.last(), entry.round);
        else if (!is_intact) add_damage(FindingKind::changed, bytes, entry.last());
        if (entry.count > 0 && (is_intact || whole != nullptr) && !salvage_.journal.has_identity) {
            const auto text =
                whole != nullptr ? whole->text : as_text(ANEL_TRY(ahead_.get(read_, bytes.begin, entry.text_bytes)));
            salvage_.format = text.starts_with('{') ? OutputFormat::jsonl : OutputFormat::classic;
        }
        end_.entry = entry;
        at_ = position_of({entry.round, entry.last(), bytes.end});
        at_.wall_us = entry.wall_us;
        at_.hash = entry.hash;
        return {};
    }

    /// Reports the text from the last known round up to `offset`, and the messages up to `last`.
    Result<void> check_gap(std::uint64_t offset, Sequence last) {
        const ByteRange bytes{at_.output_end, offset};
        if (offset > file_end_ || last > at_.sequence || !ANEL_TRY(output_.is_blank(bytes)))
            add_damage(FindingKind::unchecked, bytes, last);
        if (!salvage_.format)
            salvage_.format = ANEL_TRY(detect_format(output_, {bytes.begin, std::min(offset, file_end_)}));
        at_.sequence = last;
        return {};
    }

    /// Adds a finding for the part of `bytes` that the file has, and a `lost` finding for the rest.
    void add_damage(FindingKind kind, const ByteRange& bytes, Sequence last) {
        const auto cut = std::clamp(file_end_, bytes.begin, std::max(bytes.begin, bytes.end));
        add(kind, {bytes.begin, cut}, last);
        add(FindingKind::lost, {cut, bytes.end}, last);
    }

    void add(FindingKind kind, const ByteRange& bytes, Sequence last, Round round = {}) {
        if (bytes.begin >= bytes.end) return;
        const bool has_messages = last > at_.sequence;
        report_.add({.kind = kind,
                     .file = file_.number,
                     .bytes = bytes,
                     .first = has_messages ? at_.sequence.next() : Sequence{},
                     .last = has_messages ? last : Sequence{},
                     .first_round = round,
                     .last_round = round});
    }

    /// Returns the latest position that any part of the ledger mentions, even if the rounds before it are lost.
    Position last_known_position() const {
        std::vector<Position> known{at_};
        for (const auto& header : salvage_.journal.headers) known.push_back(Segment::base_of(header));
        if (const auto& mark = salvage_.journal.mark) {
            known.push_back(position_of({mark->round, mark->sequence, mark->output_end}));
            known.back().hash = mark->hash;
            known.back().wall_us = mark->wall_us;
        }
        if (const auto contents = read_contents(view_.folders).value_or(std::nullopt))
            known.push_back(position_of(contents->end));
        return *std::ranges::max_element(known, {},
                                         [](const auto& one) { return std::pair{one.round, one.output_end}; });
    }

    Result<void> check_end() {
        auto end = last_known_position();
        recover_sessions(end.round);
        // Any text after that position may have been acked. Count its messages as a lost round, so that their sequences
        // are not used again and readers are told about them.
        const auto text_end = std::max(end.output_end, total_bytes_);
        end_.skipped_messages = ANEL_TRY(count_messages(output_, {end.output_end, text_end}));
        end.sequence.value += end_.skipped_messages;
        if (end_.skipped_messages > 0) end.round = end.round.next();
        ANEL_TRY(check_gap(text_end, end.sequence));
        end.wall_us = std::max(end.wall_us, end_.entry.wall_us);
        end_.at = end;
        end_.sessions.round = report_.last_round = end.round;
        end_.sessions.sequence = report_.last_sequence = end.sequence;
        end_.sessions.wall_us = end.wall_us;
        report_.exact_from = report_.output_bytes = text_end;
        return {};
    }

    /// Keeps the sessions only if every change up to round `last` is known. A session that lacks a change would let its
    /// client store a message twice, whereas a client without a session is told so. Idempotency keys do not depend
    /// on each other, so all that have survived are kept.
    void recover_sessions(Round last) {
        const auto& checkpoint = salvage_.journal.checkpoint;
        SnapshotBuilder snapshot;
        if (checkpoint) snapshot.reset(checkpoint->snapshot);
        const auto first = checkpoint ? checkpoint->mark.round.next() : Round{1};
        auto missing = first;
        for (const auto& [round, record] : records_) {
            if (round < first || round > last) continue;
            snapshot.apply(record.whole.value_or(Record{{}, {}, {}, record.keys}));
            if (record.whole && round == missing) missing = round.next();
        }
        end_.sessions = snapshot.build(last, {}, 0);
        if (missing > last) return;
        end_.sessions.sessions.clear();
        report_.add(
            {.kind = FindingKind::sessions,
             .text = "the clients' sessions are lost, so a message that a client sends again may be stored twice"});
    }

    LedgerView view_;
    const OutputReader& output_;
    Salvage& salvage_;
    const Progress& progress_;
    VerifyReport& report_ = salvage_.report;
    LedgerEnd& end_ = salvage_.end;
    std::map<Round, SurvivingRecord>& records_ = salvage_.journal.records;
    std::optional<IndexEntry> backed_up_ = read_backup_end(view_.folders);
    std::uint64_t total_bytes_ = 0;
    OutputFile file_;             ///< the file that is being checked
    std::uint64_t file_end_ = 0;  ///< the output offset at which that file actually ends
    Position at_;                 ///< the end of the last round that was kept
    ReadAhead ahead_;
    ReadAt read_ = output_.text();
};

}  // namespace

Result<std::optional<OutputFormat>> detect_format(const OutputReader& output, const ByteRange& bytes) {
    constexpr std::uint64_t sample_bytes = 64 << 10;
    if (bytes.end <= bytes.begin) return std::nullopt;
    Bytes sample(std::min(bytes.end - bytes.begin, sample_bytes));
    ANEL_TRY(output.read(sample, bytes.begin));
    const auto lines = '\n' + std::string{as_text(sample)};
    const auto jsonl = lines.find("\n{\"sequence\":");
    const auto classic = lines.find("\nContainer ");
    if (jsonl == std::string::npos && classic == std::string::npos) return std::nullopt;
    return jsonl < classic ? OutputFormat::jsonl : OutputFormat::classic;
}

Result<Salvage> plan_salvage(const DataFolder& folders, const Error& damage, const Progress& progress) {
    Salvage salvage;
    auto& journal = salvage.journal = ANEL_TRY(read_surviving_journal(folders));
    if (journal.has_identity) salvage.format = journal.identity.format;
    salvage.manifest = ANEL_TRY(reconstruct_manifest(folders, journal));
    salvage.report.add({.kind = FindingKind::damaged, .text = damage.cause});
    salvage.end.segment = journal.newest;
    salvage.end.gaps = journal.mark.value_or(CheckpointMark{}).gaps;
    if (!journal.headers.empty()) salvage.end.epoch = {journal.headers.back().epoch};
    const auto output = ANEL_TRY(OutputReader::open_as(salvage.manifest, folders));
    const auto file = LedgerFile::in_memory(journal.identity);
    ANEL_TRY(Salvager{{folders, file, {}}, output, salvage, progress}.run());
    return salvage;
}

}  // namespace anel
