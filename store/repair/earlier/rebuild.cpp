#include "store/repair/earlier/rebuild.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/file_header.hpp"
#include "common/files/data_folder/folder_version.hpp"
#include "common/files/data_folder/remove_tree.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/hash/crc32c.hpp"
#include "common/hash/xxh3.hpp"
#include "common/reading/source.hpp"
#include "common/text/escape.hpp"
#include "common/text/json/json_payload.hpp"
#include "ring/ledger/check_start.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/excerpt.hpp"
#include "store/read/reader_names.hpp"
#include "store/repair/new_ledger.hpp"
#include "store/repair/salvage.hpp"

namespace anel {
namespace {

/// Each round without messages takes an index entry, so a damaged round number could fill the disk. There may be this
/// many of them, plus one for each byte of text.
constexpr std::uint64_t empty_rounds_max = 1U << 22U;
constexpr std::size_t round_text_bytes_max = 1U << 30U;
constexpr int stored_depth_max = 100;  ///< early builds of 2.0 embedded objects that are nested this deeply
constexpr std::string_view node_prefix = "Container ";
constexpr std::string_view message_prefix = "Mensagem: ";

/// Whether a node can have written this. A page of zeros can join two lines into one that still parses.
bool is_well_formed(const RoundText& round) {
    const auto is_control = [](unsigned char byte) { return byte < ' ' && byte != '\n' && byte != '\t'; };
    if (std::ranges::count_if(round.text, is_control) > 0 || !is_utf8(round.text)) return false;
    MessageParser parser{round};
    while (const auto* message = parser.next()) {
        const auto payload = message->payload();
        if (!payload || (message->is_verbatim_object && !is_json_object(*payload, stored_depth_max))) return false;
    }
    return round.count > 0 && parser.is_whole();
}

/// Whether this first line of a file is a message that an editor or a transfer has converted.
bool is_converted(std::string_view line) {
    const auto begins_message = [](std::string_view text) {
        return text.starts_with(node_prefix) || text.starts_with(R"({"sequence":)");
    };
    if (line.starts_with("\xEF\xBB\xBF")) return begins_message(line.substr(3));
    return line.starts_with("\xFF\xFE") || (begins_message(line) && line.ends_with("\r\n"));
}

class TextScanner {
public:
    TextScanner(const Folders& folders, const TextScanOptions& options) : folders_{folders}, options_{options} {}

    Result<ScannedText> run() {
        const auto& data = folders_.data;
        auto excerpt = excerpt_of(data, ANEL_TRY(data.names()));
        excerpt.names.emplace_back(output_name);

        for (const auto& name : excerpt.names) total_bytes_ += data.size_of(name);
        for (auto number = rotated_number(excerpt.names.front()).value_or(1); const auto& name : excerpt.names) {
            if (rotated_number(name).value_or(number) != number)
                return unusable(rotated_name(number) + " is missing", "put it back, or move the older files away");
            files_.push_back({.number = number++,
                              .segment = 1,
                              .base = size_,
                              .base_round = last_.round.value,
                              .begun_us = last_.wall_us,
                              .base_sequence = last_.last()});
            if (name != output_name || ANEL_TRY(data.has(name))) ANEL_TRY(scan(excerpt, name, data.size_of(name)));
        }
        if (!found_.format) found_.unnumbered_bytes = size_;
        return std::move(found_);
    }

private:
    Result<void> scan(const Excerpt& excerpt, const std::string& name, std::uint64_t file_bytes) {
        name_ = name;
        auto lines = ANEL_TRY(ExcerptLines::open(excerpt, name));
        file_time_ = ANEL_TRY(lines.file().times()).modified_ns / 1000;

        const auto previous_crc = std::exchange(file_crc_, 0);
        for (std::uint64_t count = 0;; ++count) {
            const auto line = ANEL_TRY(lines.next());
            if (count == 0 && is_converted(line)) {
                return unusable(name + " was saved with CR LF or a byte order mark, which Anel never writes",
                                "use the original, or convert it back with dos2unix");
            }
            if (count % 4096 == 0)
                options_.progress("reading", done_bytes_ + std::min(lines.position(), file_bytes), total_bytes_);
            const auto begin = files_.back().base + lines.position() - line.size();
            if (begin != size_) ANEL_TRY(end_round());
            // Blanks may stand for lost messages, which only `jsonl` would show.
            if (begin != size_ && found_.format != OutputFormat::jsonl && !line.starts_with('{')) skip({size_, begin});
            size_ = begin + line.size();
            if (line.empty()) break;
            ANEL_TRY(take(line, begin));
        }
        done_bytes_ += file_bytes;
        ANEL_TRY(end_round());
        // A rotation gives output.txt its second name first, and `classic` would not show that as a repetition.
        if (name == output_name && file_crc_ != 0 && file_crc_ == previous_crc)
            add_fault("output.txt repeats the file before it; if a rotation was interrupted, move that file away");
        return {};
    }

    /// Adds a line to the round that is being collected, or begins the next round with it.
    Result<void> take(std::string_view line, std::uint64_t begin) {
        const bool may_be_jsonl = found_.format != OutputFormat::classic && line.ends_with("}\n");
        const auto head = may_be_jsonl ? parse_excerpt_line(line) : std::nullopt;
        const bool is_classic =
            found_.format != OutputFormat::jsonl &&
            (line.starts_with(node_prefix) || line.starts_with(message_prefix) || line == classic_separator);
        const bool continues =
            head ? head->round == round_.round && head->wall_us == round_.wall_us && head->first == round_.last().next()
                 : is_classic && !text_.starts_with('{');
        if (!continues || text_.size() > round_text_bytes_max) ANEL_TRY(end_round());
        if (!head && !is_classic) {
            skip({begin, size_});
            if (found_.format == OutputFormat::jsonl && line.starts_with('{')) ++found_.damaged_messages;
            return {};
        }
        if (text_.empty()) {
            round_ = head.value_or(RoundText{});
            round_.count = 0;
            begin_ = begin;
        }
        // A damaged `classic` message still takes its number if one of its two lines is left.
        if (head || line.starts_with(node_prefix) || (line.starts_with(message_prefix) && !follows_node_line_))
            ++round_.count;
        follows_node_line_ = line.starts_with(node_prefix);
        text_ += line;
        return line == classic_separator ? end_round() : Result<void>{};
    }

    Result<void> end_round() {
        if (text_.empty()) return {};
        auto round = std::exchange(round_, {});
        round.text = text_;
        const bool is_classic = !text_.starts_with('{');
        if (is_classic) {
            round.round = last_.round.next();
            round.first = found_.format ? last_.last().next() : options_.first_sequence.value_or(Sequence{1});
            round.first.value += found_.damaged_messages;
        }
        if (round.wall_us == 0) round.wall_us = file_time_;
        // An index entry cannot have a hole, so the rest of a round that has one is skipped.
        const bool is_whole = round.round != last_.round && (!is_classic || text_.ends_with(classic_separator));
        if (is_whole && (options_.is_checked || is_well_formed(round))) {
            if (!found_.format) ANEL_TRY(begin_with(round, is_classic));
            ANEL_TRY(accept(round));
        } else {
            skip({begin_, begin_ + text_.size()});
            found_.damaged_messages += round.count;
        }
        text_.clear();
        return {};
    }

    Result<void> begin_with(const RoundText& round, bool is_classic) {
        found_.format = is_classic ? OutputFormat::classic : OutputFormat::jsonl;
        found_.first = round.first;
        if (!found_.report.findings.empty()) found_.unnumbered_bytes = begin_;
        const bool starts_late = round.first.value > found_.damaged_messages + 1 && found_.report.findings.empty();
        if (files_.size() == 1 && name_ == output_name && (starts_late || options_.was_rotated)) files_[0].number = 2;
        if (files_.front().number == 1) return {};
        if (is_classic && !options_.first_sequence) {
            return unusable("the oldest files are missing, and the classic format has no sequence numbers",
                            "put them back, or specify the sequence of the oldest message with --first-sequence");
        }
        last_ = {.first = round.first, .rising_from = {}, .round = {round.round.value - 1}};
        for (auto& file : files_) {
            file.base_round = last_.round.value;
            file.base_sequence = last_.last();
            file.begun_us = round.wall_us;
        }
        return {};
    }

    Result<void> accept(const RoundText& round) {
        const auto empty_rounds = round.round.value - last_.round.value - 1;
        // Either this round or an earlier one is wrong, or the text holds two histories. Only a person can tell which.
        if (round.first <= last_.last() || round.round < last_.round || round.last() < round.first ||
            empty_rounds > empty_rounds_max + size_ - empty_rounds_) {
            return unusable(
                std::format("{}: sequence {} of round {} cannot follow sequence {} of round {}", place(begin_),
                            round.first.value, round.round.value, last_.last().value, last_.round.value),
                "copy the folder, and remove or correct the wrong lines");
        }
        empty_rounds_ += empty_rounds;
        if (round.first != last_.last().next()) {
            add_fault(std::format("{}: the text before it lacks {}", place(begin_),
                                  sequences_text(last_.last().next(), {round.first.value - 1})));
        }
        const auto next = last_.round.next();
        last_ = {.first = round.first,
                 .wall_us = round.wall_us,
                 .output_offset = begin_,
                 .hash = XXH3_64bits_withSeed(text_.data(), text_.size(), last_.hash),
                 .rising_from = round.wall_us < last_.wall_us ? next : last_.rising_from,
                 .round = next};
        for (; last_.round < round.round; last_.round = last_.round.next()) ANEL_TRY(emit());
        last_.count = static_cast<std::uint32_t>(round.count);
        last_.text_bytes = static_cast<std::uint32_t>(text_.size());
        last_.text_crc = crc32c(as_bytes(text_));
        file_crc_ = crc32c(bytes_of(last_.text_crc), file_crc_);
        found_.report.messages += round.count;
        found_.damaged_messages = 0;
        if (round.count_erased() > 0) note_erased(round);
        return emit();
    }

    void note_erased(const RoundText& round) {
        for (MessageParser parser{round, Erased::keep}; const auto* message = parser.next();) {
            if (message->is_erased) found_.erased.add(message->sequence);
        }
    }

    Result<void> emit() const { return options_.on_round ? options_.on_round(files_.back(), last_) : Result<void>{}; }

    void add_fault(std::string text) { found_.report.add({.kind = FindingKind::damaged, .text = std::move(text)}); }

    void skip(const ByteRange& bytes) {
        found_.report.add({.kind = FindingKind::unchecked,
                           .file = files_.back().number,
                           .bytes = bytes,
                           .text = place(bytes.begin) + ": this text is not an intact message"});
    }

    [[nodiscard]] std::string place(std::uint64_t offset) const {
        return std::format("{}, byte {}", name_, offset - files_.back().base);
    }

    const Folders& folders_;
    const TextScanOptions& options_;
    ScannedText found_;
    std::vector<OutputFile>& files_ = found_.files;
    IndexEntry& last_ = found_.last;
    std::uint64_t& size_ = found_.report.output_bytes;
    std::uint64_t empty_rounds_ = 0;
    std::uint64_t done_bytes_ = 0;  ///< on disk, for the progress
    std::uint64_t total_bytes_ = 0;

    // The file that is being read.
    std::string name_;
    WallTime file_time_ = 0;
    std::uint32_t file_crc_ = 0;

    // The round that is being collected.
    RoundText round_;
    std::string text_;
    std::uint64_t begin_ = 0;  ///< the offset of `text_`
    bool follows_node_line_ = false;
};

}  // namespace

Result<ScannedText> scan_text(const Folders& folders, const TextScanOptions& options) {
    return TextScanner{folders, options}.run();
}

namespace {

constexpr const char* settings_file = "settings";

/// Formats 4 to 7 list their output files in `series` or `manifest.N`, from the first rotation on.
Result<bool> has_rotated(const Folders& folders) {
    if (!folders.anel.valid()) return false;
    return std::ranges::any_of(ANEL_TRY(folders.anel.names()), [](const std::string& name) {
        return name == "series" || name.starts_with("manifest");
    });
}

/// The deleted files need entries too. Their sizes are unknown, so the offsets start at the oldest file.
Manifest manifest_of(const std::vector<OutputFile>& files) {
    std::vector<OutputFile> entries;
    for (auto number = first_manifest_entry(files.front().number); number < files.front().number; ++number)
        entries.push_back({.number = number, .segment = 1});
    for (const auto& file : files) {
        if (file.number > 1) entries.push_back(file);
    }
    return Manifest{entries};
}

/// Reads the text a second time, so that the index never has to fit in memory.
Result<void> write_index(const Folders& folders, const RebuildPlan& plan, const Folders& fresh) {
    constexpr std::uint64_t entries_per_write = 1U << 16U;
    IndexWriter index;
    auto scan = plan.scan;
    scan.is_checked = plan.text.report.findings.empty();
    scan.progress = [&](std::string_view, auto done, auto total) { plan.scan.progress("indexing", done, total); };
    scan.on_round = [&](const OutputFile& file, const IndexEntry& entry) {
        index.add(file, entry);
        return entry.round.value % entries_per_write == 0 ? std::exchange(index, {}).write(fresh) : Result<void>{};
    };
    const auto again = ANEL_TRY(scan_text(folders, scan));
    if (again.last.hash != plan.text.last.hash || again.last.output_offset != plan.text.last.output_offset)
        return modified_externally("the output was changed during the repair", "run this command again");
    return index.write(fresh);
}

/// The settings of format 7 have today's layout under another version.
Result<void> write_settings(const Folders& fresh, const OutputSettings& initial) {
    const auto copied = ANEL_TRY(fresh.anel.open_file(settings_file, O_RDWR));
    if (!copied.valid()) return seed_settings(fresh, initial);
    return copied.write_durably(bytes_of(settings_and_checkpoint_version), sizeof ledger_magic, "settings.version");
}

LedgerEnd end_of(const RebuildPlan& plan) {
    LedgerEnd end;
    end.segment = {1};
    end.entry = plan.text.last;
    end.at = {.round = plan.found.last_round,
              .sequence = plan.found.last_sequence,
              .wall_us = end.entry.wall_us,
              .hash = end.entry.hash};
    end.sessions = {end.at.round, end.at.sequence, end.at.wall_us, {}};
    end.unnumbered_bytes = plan.text.unnumbered_bytes;
    return end;
}

Result<void> replace_with_rebuilt(DataFolder& folders, const RebuildPlan& plan, const RepairOptions& options,
                                  const BootId& boot, RepairReport& report) {
    const bool has_inner = folders.anel.valid();
    ANEL_TRY(folders.make_ledger_folders());
    ANEL_TRY(try_file_system(folders));
    auto output = ANEL_TRY(OutputWriter::open_as(manifest_of(plan.text.files), folders));
    const auto size = ANEL_TRY(output.size());
    if (size != plan.found.output_bytes)
        return modified_externally("output.txt was changed during the repair", "run this command again");
    auto end = end_of(plan);
    end.rebuild = [&](const Folders& fresh) -> Result<void> {
        ANEL_TRY(write_settings(fresh, options.settings));
        ANEL_TRY(write_erasure(fresh, erased_list_name, {plan.text.erased}));
        return write_index(folders, plan, fresh);
    };
    // A line feed would make a torn line look whole, so a space precedes it.
    if (!ANEL_TRY(output.ends_with_line_feed())) ANEL_TRY(output.write_filler(size, size + 2));
    const auto none =
        LedgerFile::in_memory({.id = {}, .format = plan.format.value_or(default_format), .output = {}, .file = {}});
    auto aside = ANEL_TRY(replace_ledger({folders, none, boot}, output, end, {env().random()}, nullptr));
    if (!has_inner) return remove_tree(folders.data, aside);
    report.old_ledger = std::move(aside);
    return {};
}

}  // namespace

Result<RebuildPlan> plan_rebuild(const Folders& folders, const RepairOptions& options) {
    const auto old = old_format_of(folders);
    const bool has_inner = folders.anel.valid();
    const TextScanOptions scan{.first_sequence = options.first_sequence,
                               .was_rotated = ANEL_TRY(has_rotated(folders)),
                               .progress = options.progress};
    auto text = ANEL_TRY(scan_text(folders, scan));
    auto report = text.report;
    if (report.output_bytes == 0 && !old)
        return unusable(std::format("there is no ledger in {}: nothing to repair", folders.path.string()));
    if (!text.format) ANEL_TRY(check_no_rotated_files(folders));
    // Damaged messages at the end may have been acked, so their sequences are not used again.
    const auto reserved = text.format ? text.damaged_messages : 0;
    report.last_round = reserved > 0 ? text.last.round.next() : text.last.round;
    report.last_sequence = {text.last.last().value + reserved};
    const auto readers = has_inner ? ANEL_TRY(list_readers(folders)) : std::vector<ReaderName>{};
    for (const auto& reader : readers) {
        if (reader.committed_to <= report.last_sequence) continue;
        report.add({.kind = FindingKind::damaged,
                    .text = std::format("the reader {} is at sequence {}, after the end of the text", reader.name,
                                        reader.committed_to.value)});
    }
    auto format = text.format ? text.format : options.format;
    if (!format && old) format = old->output;
    if (const auto output = format ? std::nullopt : ANEL_TRY(OutputReader::open(folders)))
        format = ANEL_TRY(detect_format(*output, {0, report.output_bytes}));
    report.exact_from = report.output_bytes;
    const Rebuilt rebuilt{.first = text.first,
                          .needs_consent = text.format ? !report.findings.empty() : report.has(FindingKind::damaged),
                          .had_ledger = old.has_value(),
                          .has_keys = has_inner && ANEL_TRY(keys_are_needed(folders)),
                          .has_settings = has_inner && ANEL_TRY(folders.anel.has(settings_file))};
    return RebuildPlan{scan, std::move(text), std::move(report), format, rebuilt};
}

Result<void> rebuild(DataFolder& folders, const RebuildPlan& plan, const RepairOptions& options, const BootId& boot,
                     RepairReport& report) {
    const auto& rebuilt = plan.rebuilt;
    if (rebuilt.needs_consent && !options.accept_loss) {
        return ledger_damaged(plan.found.findings.front().text,
                              std::format("list all problems with --dry-run. To keep the rest, run anel repair --adopt "
                                          "--accept-loss {}",
                                          folders.path.string()));
    }
    // The nodes of the earliest versions lock only this file.
    const auto old = rebuilt.had_ledger ? ANEL_TRY(folders.anel.open_file("ledger")) : File{};
    if (old.valid()) ANEL_TRY(take_exclusive_folder_lock(old, folders));
    if (plan.text.format || rebuilt.had_ledger) return replace_with_rebuilt(folders, plan, options, boot, report);
    LedgerOptions first;
    first.format = plan.format.value_or(default_format);
    first.settings = options.settings;
    first.adopt = true;
    return FileLedger::make(folders, first);
}

}  // namespace anel
