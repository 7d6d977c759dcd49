#include "store/signing/heads_audit.hpp"

#include <fcntl.h>
#include <fnmatch.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <format>
#include <functional>
#include <iterator>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/env.hpp"
#include "common/files/io/retry.hpp"
#include "common/text/plural.hpp"
#include "common/text/utc_time.hpp"
#include "store/read/folder_reader.hpp"
#include "store/signing/erasure_audit.hpp"
#include "store/signing/heads_folder.hpp"
#include "store/signing/proof.hpp"
#include "store/signing/restored.hpp"

namespace anel::signing {
namespace {

// Finds text that `cat output.0*.txt` or `zstdcat output.0*.txt.zst` would print, but that Anel's readers never see.
//
// Readers use either the plain or the compressed form of each file in .anel/manifest. A forger could put different text
// in the other form, or in an unlisted file.

/// Whether the file `name` contains exactly the text that Anel's readers return for `file`.
Result<bool> has_text_of(const Folder& data, const std::string& name, const OutputReader& output,
                         const OutputFile& file) {
    constexpr std::uint64_t read_chunk_bytes = 1024 * 1024;
    const auto status = data.find(name);
    if (!status || !status->is_regular()) return false;
    const auto copy = ANEL_TRY(data.open_file(name));
    if (!copy.valid()) return false;
    const std::uint64_t output_end = ANEL_TRY(output.size());
    const std::uint64_t bytes = std::min(output.end_of(file.number), output_end) - file.base;
    std::optional<ArchiveReader> archive;
    if (name == archive_name(file.number)) archive = ANEL_TRY(ArchiveReader::open(copy, bytes));
    Bytes own;
    Bytes given;
    for (std::uint64_t at = 0; at < bytes; at += own.size()) {
        own.resize(std::min(read_chunk_bytes, bytes - at));
        given.resize(own.size());
        const auto got = ANEL_TRY(archive ? archive->read(copy, own, at) : copy.read(own, at));
        const auto wanted = ANEL_TRY(output.read(given, file.base + at));
        if (wanted < own.size() && name == output.name_of(file)) return true;  // verify_ledger() reports the damage
        if (got < own.size() || wanted < own.size() || as_text(own) != as_text(given)) return false;
    }
    if (archive) return archive->is_complete(copy);
    return status->bytes == bytes;
}

Result<void> check_named_file(const Folder& data, const std::string& name, const OutputReader& output) {
    const auto number = rotated_number(name).value_or(0);
    const bool is_plain = name == rotated_name(number);
    if (number == 0 || number > output.newest().number || (!is_plain && name != archive_name(number))) {
        return modified_externally(std::format("{} is named like an output file, but is not part of the output", name));
    }
    if (ANEL_TRY(output.is_expired(number))) return {};  // verify_ledger() reports the file as unchecked
    const auto& file = output.manifest().file(number);
    // A plain file needs no comparison if it is the file that readers use. Archives are always checked, because they
    // can contain data that readers skip.
    if (is_plain && name == output.name_of(file)) return {};
    if (ANEL_TRY(has_text_of(data, name, output, file))) return {};
    return modified_externally(std::format("{} differs from the other copy of this file, which Anel uses", name),
                               "if zstd is still processing it, try again");
}

/// Returns a message for each file that contains stray text or cannot be read. Safe while the ring runs.
/// Fails like FolderReader::refresh(), or with `damaged` if the manifest is out of order.
/// @param reader  a reader of the same folder
ReadResult<std::vector<std::string>> find_stray_text(const std::filesystem::path& folder, FolderReader& reader) {
    const auto folders = ANEL_TRY(DataFolder::open(folder, Intent::enter));
    const auto& data = folders.data;
    auto names = ANEL_TRY(data.names());
    std::ranges::sort(names);
    // Refresh the reader after listing the folder, so that its manifest includes every rotated file in the listing.
    ANEL_TRY(reader.refresh());
    if (!std::ranges::is_sorted(reader.manifest(), {}, &OutputFile::base)) {
        return read_failure(ReadFault::damaged, ".anel/manifest is out of order, so readers skip a file");
    }
    std::vector<std::string> lines;
    for (const auto& name : names) {
        if (::fnmatch("output.[0-9]*.txt?(.zst)", name.c_str(), FNM_EXTMATCH) != 0) continue;
        const auto checked = check_named_file(data, name, reader.output());
        // The file may have been removed or compressed meanwhile.
        if (!checked && data.find(name)) lines.push_back(checked.error().message());
    }
    return lines;
}

/// Verifies the messages in a single pass, from one head to the next.
class HeadsAuditor {
public:
    HeadsAuditor(FolderReader& reader, const Bounds& bounds, HeadsReport& report, const Progress& progress)
        : reader_{reader}, bounds_{bounds}, report_{report}, progress_{progress} {}

    void run(const std::vector<HeadFile>& heads, const VisitHead& visit = {}) {
        judge_all(heads, visit);
        erasures_.add_to(report_);
    }

private:
    void judge_all(const std::vector<HeadFile>& heads, const VisitHead& visit) {
        const Sequence first = newest().origin.first;
        judged_ = {std::max(first, bounds_.oldest).value - 1};
        report_unsigned_ranges();
        if (judged_ < first) tree_.emplace();
        text_begin_ = reader_.output().begin().value_or(0);
        if (bounds_.oldest >= first && bounds_.unnumbered_bytes == 0) accounted_ = text_begin_;
        for (const auto& file : heads) {
            if (file.head.last() > bounds_.end) return report_cut();
            if (file.head.last() >= judged_) judge(file);
            else if (!is_signers_own(file.path)) report_.unchecked.push_back(file.path.string());
            if (visit) visit(file, file.head.last() == judged_ ? tree_ : read_tree(file.path, file.head));
        }
        if (!accounted_ || judged_ != bounds_.end) return;
        const std::uint64_t text_end = reader_.output().size().value_or(0);
        if (!is_filler(*accounted_, text_end).value_or(false)) report_.bytes_after = text_end - *accounted_;
    }

    [[nodiscard]] const Head& newest() const { return *report_.newest; }

    void report_unsigned_ranges() {
        const auto name = [&](std::uint64_t first, std::uint64_t last, const char* why) {
            if (first <= last) report_.unvouched.push_back({{first}, {last}, why});
        };
        name(1, bounds_.oldest.value - 1, "removed from the folder");
        name(bounds_.oldest.value, std::min(newest().origin.first.value - 1, bounds_.end.value), "older than the tree");
        name(std::max(newest().last().next(), bounds_.oldest).value, bounds_.end.value, "newer than the newest head");
    }

    void report_cut() {
        report_.differing.push_back(
            {std::min(judged_, bounds_.end).next(), newest().last(),
             std::format("truncated: the ledger ends at sequence {}, but is signed up to {}{}{}", bounds_.end.value,
                         newest().last().value,
                         bounds_.is_replica ? "; this is one machine's copy, and others may have more" : "",
                         other_ledger_hint())});
    }

    [[nodiscard]] const char* other_ledger_hint() const {
        return are_related(bounds_.ledger, newest().origin.ledger) ? "" : "; the heads were made for another ledger";
    }

    /// Verifies the messages between the previous head and this one.
    void judge(const HeadFile& file) {
        const SequenceRange range{judged_.next(), file.head.last()};
        const bool has_messages = range.first <= range.last;
        if (const auto checked = has_messages ? check(file.head) : ReadResult<void>{}; !checked) {
            const auto& error = checked.error();
            report_.differing.push_back({range.first, range.last, error.text, error.fault == ReadFault::unreadable,
                                         reading_ == range.first && error.resume == range.last.next()});
            tree_.reset();
            accounted_.reset();
        } else if (has_messages && !report_.vouched.empty() && report_.vouched.back().last == judged_) {
            report_.vouched.back().last = range.last;
        } else if (has_messages) {
            report_.vouched.push_back(range);
        }
        judged_ = range.last;
        if (!tree_) tree_ = read_tree(file.path, file.head);
    }

    ReadResult<void> check(const Head& head) {
        if (!tree_) {
            return read_failure(ReadFault::unreadable, needs_frontier_text(judged_));
        }
        constexpr std::uint64_t usual_message_bytes = 128;
        constexpr std::uint64_t chunk_messages = 2048;
        for (Sequence at = judged_; at < head.last();) {
            progress_("hashing", at.value - (bounds_.oldest.value - 1), bounds_.end.value - (bounds_.oldest.value - 1));
            const auto bytes = usual_message_bytes * std::min(chunk_messages, head.last().value - at.value);
            const auto batch = ANEL_TRY(read_after(at, bytes));
            if (batch.rounds.empty() || batch.rounds.front().first != at.next()) return differs("cannot be read");
            at = ANEL_TRY(take(batch, head.last()));
        }
        if (tree_->root() == head.root) return {};
        return differs(std::format("a message was changed, removed or inserted{}", other_ledger_hint()));
    }

    /// Fails with `unreadable` if the reader could not get at the text, which says nothing about the text itself.
    ReadResult<ReadBatch> read_after(Sequence at, std::size_t bytes) {
        reading_ = at.next();
        auto batch = reader_.read({.sequence = at}, bytes);
        if (batch || batch.error().fault != ReadFault::damaged) return batch;
        const auto entry = reader_.round_of(at.next()).value_or(std::nullopt);
        const auto& file = reader_.manifest().with_sequence(at.next());
        const bool is_corrupt =
            entry && reader_.output().archive_of(file) &&
            bytes_at(entry->output_offset, entry->text_bytes).value_or("").size() < entry->text_bytes;
        if (!entry || is_corrupt || !reader_.output().size_of(file)) batch.error().fault = ReadFault::unreadable;
        return batch;
    }

    /// Adds the messages of a batch to the tree, up to `last`.
    /// @return the last sequence added
    ReadResult<Sequence> take(const ReadBatch& batch, Sequence last) {
        const auto& front = batch.rounds.front();
        const auto entry = ANEL_TRY(reader_.round_of(front.first));
        if (!entry) return differs("cannot be read");
        text_.clear();
        Sequence taken;
        for (const auto& whole : batch.rounds) {
            if (whole.first > last) break;
            const auto round = whole.front(last.value - whole.first.value + 1);
            reading_ = round.first;
            ANEL_TRY(add_leaves(round));
            text_ += round.text;
            taken = round.last();
        }
        ANEL_TRY(account_for(entry->output_end() - front.text.size(), front.first));
        return taken;
    }

    /// Adds the round's messages to the tree. Also checks that the round number and time in each `jsonl` line match the
    /// values that readers use, which come from unsigned files in `.anel`.
    ReadResult<void> add_leaves(const RoundText& round) {
        const bool is_jsonl = round.text.starts_with('{');
        report_.has_unsigned_times = report_.has_unsigned_times || !is_jsonl;
        const auto time = is_jsonl ? utc_text(round.wall_us) : "";
        const auto stamp = is_jsonl ? std::format(R"("round":{},"time":"{}")", round.round.value, time) : "";
        bool agrees = true;
        ANEL_TRY(for_each_message(
            round,
            [&](const ParsedMessage& message) {
                tree_->add(leaf_hash(message.text));
                agrees = agrees && message.text.substr(message.text.find(',') + 1).starts_with(stamp);
                erasures_.take(message);
            },
            Erased::keep));
        if (agrees) return {};
        return differs(std::format(
            "the ledger places sequence {} in round {} at {}, but its line in the output has a different round or time",
            round.first.value, round.round.value, time));
    }

    /// Checks that the output files contain `text_` at this offset, and that any gap after the previous message is
    /// blank. FolderReader relies on the index and the journal. Without this check, an attacker could edit those so
    /// that FolderReader returns the signed messages while `cat` shows different text.
    ReadResult<void> account_for(std::uint64_t offset, Sequence first) {
        if (!accounted_ && first == bounds_.oldest) report_.bytes_before = offset - std::min(offset, text_begin_);
        const std::uint64_t at = accounted_.value_or(offset);
        if (at > offset || !ANEL_TRY(is_filler(at, offset))) {
            return differs(
                std::format("the output has unsigned text before sequence {}, at or after byte {}", first.value, at));
        }
        if (ANEL_TRY(bytes_at(offset, text_.size())) != text_) {
            return differs("these messages are in the journal, but their text in the output is different or missing");
        }
        accounted_ = offset + text_.size();
        return {};
    }

    /// Whether the output is blank between these offsets. Recovery from a power loss can leave lines of spaces.
    Result<bool> is_filler(std::uint64_t begin, std::uint64_t end) {
        constexpr std::uint64_t gap_chunk_bytes = 64 * 1024;
        while (begin < end) {
            const auto gap = ANEL_TRY(bytes_at(begin, std::min(gap_chunk_bytes, end - begin)));
            if (gap.empty() || gap.find_first_not_of(" \n") != gap.npos) return false;
            begin += gap.size();
            if (begin == end) return gap.back() == '\n';
        }
        return true;
    }

    /// The returned view is valid until the next call.
    Result<std::string_view> bytes_at(std::uint64_t offset, std::size_t count) {
        bytes_.resize(count);
        const auto got = ANEL_TRY(reader_.output().read(bytes_, offset));
        return as_text(bytes_).substr(0, got);
    }

    static std::unexpected<ReadError> differs(std::string why) {
        return read_failure(ReadFault::damaged, std::move(why));
    }

    FolderReader& reader_;
    const Bounds& bounds_;
    HeadsReport& report_;
    const Progress& progress_;
    Sequence judged_;                         ///< the report covers all messages up to this one
    Sequence reading_;                        ///< the first message that a read error would name
    std::optional<Tree> tree_;                ///< the signed tree up to `judged_`, if known
    std::optional<std::uint64_t> accounted_;  ///< the output offset after message `judged_`, if known
    std::uint64_t text_begin_ = 0;            ///< the offset of the oldest file
    ErasureAudit erasures_;
    std::string text_;
    Bytes bytes_;
};

/// Returns the sequences of the audited tree that a proven record names. After a restore, the same numbers belong to other
/// messages, and nothing signed says from where on. So a record of another tree has to name this tree's ledger.
SequenceSet named_by_proof(const Proof& proof, const Origin& audited) {
    const auto& origin = proof.head.origin;
    MessageParser parser{{.round = {}, .first = proof.sequence(), .count = 1, .text = proof.leaf}};
    const auto* message = parser.next();
    const auto erasure = message != nullptr ? erasure_in(*message) : std::nullopt;
    if (!erasure) return {};
    if (erasure->copy != LedgerId{})
        return origin != audited && erasure->copy == audited.ledger ? erasure->sequences : SequenceSet{};
    if (origin.ledger != audited.ledger) return {};
    return erasure->sequences.within({1}, {proof.sequence().value - 1});
}

/// A copy may end before the record of an erasure, and then has only its proof.
void accept_proven_erasures(const FolderReader& reader, const PublicKey& key, HeadsReport& report) {
    SequenceSet unsigned_yet;
    for (const auto& record : read_stored_records(reader.folders()).value_or(std::vector<StoredRecord>{})) {
        if (record.erasure.sequences.also_in(report.unrecorded).empty()) continue;
        unsigned_yet.add(record.erasure.sequences);
        const auto proof = open_proof(record.proof, key);
        if (!proof) continue;
        auto named = named_by_proof(*proof, report.lineage->newest());
        for (const auto& restore : report.lineage->restores())
            named.add(named_by_proof(*proof, restore.from).within({1}, *report.lineage->shared_with(restore.from)));
        named = named.also_in(report.unrecorded);
        if (named.empty()) continue;
        report.unrecorded = report.unrecorded.without(named);
        report.erasures.push_back({std::move(named), proof->sequence()});
    }
    report.awaits_signer = report.unrecorded.without(unsigned_yet).empty();
}

std::string unrecorded_text(const HeadsReport& report) {
    const auto text = "erased without a signed record: " + report.unrecorded.text();
    if (report.allows_unrecorded) return text;
    if (report.awaits_signer) {
        return text +
               ". The record is not yet signed in this tree: let anel sign catch up, and run the anel erase command "
               "again, with "
               "--heads";
    }
    return text + (report.is_of_excerpt
                       ? ". If the record comes after this excerpt, check it there, and add --allow-erased"
                       : ". After a recent erasure, let anel sign catch up");
}

/// Waits up to two seconds for a replica to reach `last`, because the signer may have read from another machine.
ReadResult<Bounds> bounds_up_to(FolderReader& reader, Sequence last) {
    auto bounds = reader.find({});
    for (int refresh = 0; refresh < 20 && bounds && bounds->is_replica && bounds->end < last; ++refresh) {
        env().sleep(std::chrono::milliseconds{100});
        bounds = reader.find({});
    }
    return bounds;
}

/// @param of_heads  the report from read_heads()
ReadResult<HeadsReport> audit_messages(FolderReader& reader, const std::vector<HeadFile>& heads,
                                       const HeadsReport& of_heads, const Progress& progress) {
    auto bounds = ANEL_TRY(bounds_up_to(reader, heads.back().head.last()));
    HeadsReport report;
    // After too many restarts, the last report stands.
    static_cast<void>(retry_on_race([&]() -> Result<void> {
        report = of_heads;
        HeadsAuditor{reader, bounds, report, progress}.run(heads);
        if (report.differing.empty()) return {};
        const auto now = reader.find({});
        if (!now || now->oldest <= std::max(bounds.oldest, report.differing.front().first)) return {};
        bounds = *now;
        return try_again("retention deleted a file before the audit reached it");
    }));
    return report;
}

}  // namespace

std::string SequenceRange::text() const {
    if (is_named_in_why) return why;
    const auto range = sequences_text(first, last);
    return why.empty() ? range : range + ": " + why;
}

std::optional<std::string> HeadsReport::difference() const {
    if (!refused.empty()) return refused.front();
    const auto changed = std::ranges::find(differing, false, &SequenceRange::is_unknown);
    if (changed != differing.end()) return changed->text();
    if (!strays.empty()) return strays.front();
    if (!withdrawn.empty()) return withdrawn.front();
    if (!unreadable.empty()) return unreadable.front();
    if (!differing.empty()) return differing.front().text();
    if (!allows_unrecorded && !unrecorded.empty()) return unrecorded_text(*this);
    if (is_of_excerpt && !unchecked.empty()) return unchecked.front();
    if (vouched.empty() && resigned.empty()) return "the folder has none of the messages that these heads cover";
    return std::nullopt;
}

bool HeadsReport::is_inconclusive() const {
    return difference() && refused.empty() && strays.empty() && withdrawn.empty() &&
           (allows_unrecorded || unrecorded.empty() || !differing.empty()) &&
           std::ranges::all_of(differing, &SequenceRange::is_unknown);
}

void HeadsReport::set_resigned_apart() {
    SequenceSet matching;
    for (const auto& range : vouched) matching.add(range.first, range.last);
    resigned = resigned.also_in(matching);
    if (resigned.empty()) return;
    vouched.clear();
    for (const auto& [first, last] : matching.without(resigned).ranges()) vouched.push_back({first, last});
    for (const auto& [first, last] : resigned.ranges())
        unvouched.push_back({first, last, "unchanged since a restore, but the heads from before it were withdrawn"});
}

std::string_view HeadsReport::label() const {
    if (!withdrawn.empty() && difference() == withdrawn.front()) return "WITHDRAWN";
    return is_inconclusive() ? inconclusive_label : "";
}

ReadResult<HeadsReport> audit_some_heads(FolderReader& reader, const std::vector<HeadFile>& heads,
                                         const VisitHead& visit, const Progress& progress) {
    HeadsReport report;
    report.newest = heads.back().head;
    const auto bounds = ANEL_TRY(reader.find({}));
    HeadsAuditor{reader, bounds, report, progress}.run(heads, visit);
    return report;
}

std::string needs_frontier_text(Sequence last) {
    return std::format("cannot be checked without {:020}{} and its {}; restore these files", last.value, head_extension,
                       frontier_extension);
}

Result<HeadsReport> audit_heads(const std::filesystem::path& folder, const std::filesystem::path& heads,
                                const PublicKey& key, const Progress& progress) {
    HeadsReport of_heads;
    // Read the heads before opening the ledger. Otherwise, a new head could include messages that we have not seen.
    const auto files = ANEL_TRY(read_heads(heads, &key, of_heads));
    if (files.empty()) return of_heads;
    FolderReader reader{folder};
    reader.omit_repair_hints();
    auto report = audit_messages(reader, files, of_heads, progress);
    if (report && !report->unrecorded.empty() && reader.refresh()) accept_proven_erasures(reader, key, *report);
    if (!report) {
        const bool has_no_ledger = report.error().fault == ReadFault::no_ledger;
        of_heads.differing.push_back(
            {of_heads.newest->origin.first, of_heads.newest->last(),
             std::format("cannot be checked: {}{}", report.error().text,
                         has_no_ledger
                             ? "; an audit needs the whole folder, with .anel, or an excerpt from anel export --heads"
                             : ""),
             true});
        return of_heads;
    }
    report->is_restore_pending =
        !report->differing.empty() && reader.refresh() && awaits_signer(heads, reader.identity().id);
    if (report->is_restore_pending)
        report->differing.back().why += "; the log was restored, so start anel sign, which records that";
    report->set_resigned_apart();
    const auto strays = find_stray_text(folder, reader);
    report->strays = strays ? *strays : std::vector<std::string>{strays.error().text};
    if (const auto round = strays ? ANEL_TRY(reader.first_round_out_of_order()) : std::nullopt) {
        report->strays.push_back(std::format(
            "round {} is out of order in .anel, so a search by time may skip signed messages", round->value));
    }
    return std::move(*report);
}

std::vector<std::string> describe(const HeadsReport& report) {
    constexpr std::size_t lines_max = 20;
    std::vector<std::string> lines;
    const auto list = [&](const char* label, const auto& all, const auto& text_of) {
        for (std::size_t at = 0; at < std::min(all.size(), lines_max); ++at) {
            lines.push_back(std::format("{}: {}", label, std::invoke(text_of, all[at])));
        }
        if (all.size() > lines_max) lines.push_back(std::format("{}: {} more", label, all.size() - lines_max));
    };
    if (report.newest) {
        lines.push_back(std::format("heads: {} for tree {}, signed up to sequence {}", report.heads,
                                    report.lineage->newest().text(), report.newest->last().value));
    }
    list("as signed", report.vouched, &SequenceRange::text);
    if (report.lineage) list("withdrawn", report.lineage->restores(), &RestoreNote::summary);
    list("not verified", report.unvouched, &SequenceRange::text);
    list("erased", report.erasures, [](const RecordedErasure& one) {
        return std::format("{}, as recorded in sequence {}", one.sequences.text(), one.record.value);
    });
    if (!report.unrecorded.empty())
        lines.push_back((report.allows_unrecorded ? "not verified: " : "NOT AS SIGNED: ") + unrecorded_text(report));
    if (report.bytes_before > 0) {
        lines.push_back(
            std::format("not verified: {} of text before the first message", plural(report.bytes_before, "byte")));
    }
    if (report.bytes_after > 0) {
        lines.push_back(std::format("not verified: {} of text after sequence {}", plural(report.bytes_after, "byte"),
                                    report.newest->last().value));
    }
    if (report.has_unsigned_times) {
        lines.emplace_back(
            "not verified: the times used by --since and exports, because the classic format does not store them");
    }
    list(report.is_of_excerpt ? inconclusive_label : "not checked, because its messages were deleted", report.unchecked,
         std::identity{});
    std::vector<SequenceRange> unknown;
    std::vector<SequenceRange> changed;
    for (const auto& range : report.differing) (range.is_unknown ? unknown : changed).push_back(range);
    list(inconclusive_label, report.unreadable, std::identity{});
    list(inconclusive_label, unknown, &SequenceRange::text);
    list("NOT AS SIGNED", changed, &SequenceRange::text);
    list("NOT AS SIGNED", report.strays, std::identity{});
    list("WITHDRAWN", report.withdrawn, std::identity{});
    list("BAD HEAD", report.refused, std::identity{});
    return lines;
}

namespace {

/// Reports contradictions between heads that can be detected without their messages.
/// @param found  sorted by size, ascending
void compare_heads(const std::vector<HeadFile>& found, HeadsReport& report) {
    const HeadFile* later = nullptr;
    std::optional<Tree> tree;  // the tree of `later`
    for (auto one = found.rbegin(); one != found.rend(); ++one) {
        const auto report_roots = [&](const HeadFile& other) {
            report.refused.push_back(std::format("{} and {} have different root hashes for the same {}",
                                                 one->path.string(), other.path.string(),
                                                 plural(one->head.size, "message")));
        };
        auto own = read_tree(one->path, one->head);
        const auto front = tree ? tree->front(one->head.size) : std::nullopt;
        if (one != found.rbegin() && std::prev(one)->head.size == one->head.size) {
            if (std::prev(one)->head.root != one->head.root) report_roots(*std::prev(one));
        } else if (front && front->root() != one->head.root) {
            report_roots(*later);
        } else if (own && tree && own->contradicts(*tree)) {
            report.refused.push_back(
                std::format("the signed heads {} and {} contradict each other, so they come from different histories",
                            one->path.string(), later->path.string()));
        }
        if (own) {
            tree = std::move(own);
            later = &*one;
        }
    }
}

}  // namespace

Result<std::vector<HeadFile>> read_heads(const std::filesystem::path& heads, const PublicKey* key,
                                         HeadsReport& report) {
    std::vector<HeadFile> found;
    // A running signer may add heads at any time. Read its newest head before listing the folder, so the listing is
    // guaranteed to include all earlier heads.
    const auto newest = read_head(heads / newest_head_name, key);
    const auto paths = ANEL_TRY(list_heads(heads));
    const auto restores = read_restores(heads, key);
    if (!restores) report.refused.push_back(restores.error().message());
    std::filesystem::path first_path;
    for (const auto& path : paths) {
        auto head = newest && path == heads / newest_head_name ? newest : read_head(path, key);
        if (!head) {
            report.refused.push_back(head.error().message());
            continue;
        }
        if (!report.lineage) {
            report.lineage.emplace(restores.value_or(std::vector<RestoreNote>{}), head->origin);
            first_path = path;
        }
        if (const auto shared = report.lineage->shared_with(head->origin); !shared) {
            report.refused.push_back(
                std::format("the signed heads {} and {} belong to different trees, because the signer started over",
                            first_path.string(), path.string()));
        } else if (*shared < head->last()) {
            report.withdrawn.push_back(
                std::format("{} covers {}, which a restore has lost; if you accept that loss, remove this head",
                            path.string(), sequences_text(std::max(shared->next(), head->origin.first), head->last())));
        } else {
            found.push_back({path, std::move(*head)});
        }
    }
    std::ranges::stable_sort(found, {}, [](const HeadFile& file) { return file.head.size; });
    compare_heads(found, report);
    for (const auto& restore : report.lineage ? report.lineage->restores() : std::vector<RestoreNote>{}) {
        Sequence pinned = restore.pinned;
        for (const auto& file : found) {
            if (file.head.origin == restore.from) pinned = std::max(pinned, file.head.last());
        }
        report.resigned.add(SequenceSet::all().within(pinned.next(), *report.lineage->shared_with(restore.from)));
    }
    if (paths.empty()) report.refused.push_back(std::format("{} contains no signed heads", heads.string()));
    if (!found.empty()) report.newest = found.back().head;
    report.heads = found.size();
    return found;
}

}  // namespace anel::signing
