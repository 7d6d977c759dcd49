#include "store/erase/leftovers.hpp"

#include <algorithm>
#include <charconv>
#include <format>
#include <map>
#include <utility>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "common/text/pieces.hpp"
#include "common/text/utc_time.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "ring/ledger/snapshot.hpp"
#include "store/backup/set_aside.hpp"
#include "store/read/erased_text.hpp"
#include "store/search/message_filter.hpp"
#include "store/verify/ledger_files.hpp"

namespace anel {
namespace {

/// Rotated files come before output.txt, and segments in the order of their numbers, so that pieces can be joined.
Result<std::vector<std::string>> names_in_order(const Folder& folder) {
    auto names = ANEL_TRY(folder.names());
    std::ranges::sort(names, {},
                      [](const std::string& name) { return std::pair{parse_number(name), std::string_view{name}}; });
    return names;
}

class TextSearch {
public:
    /// @param erased  messages with these sequences are hits, whatever they contain
    TextSearch(const ErasureSelection& selection, const SequenceSet& erased) : selection_{selection}, erased_{erased} {}

    /// Returns the offset of the first line that is a hit.
    Result<std::optional<std::uint64_t>> find(const ReadAt& read, const ByteRange& range) {
        constexpr std::size_t line_bytes_max = 256 << 20;  // more than any message needs
        constexpr std::size_t overlap_bytes = 1 << 20;
        std::optional<std::uint64_t> hit;
        std::string rest;
        std::uint64_t offset = range.begin;
        const auto read_until_hit = [&](std::span<std::byte> into, std::uint64_t at) {
            return hit ? Result<std::size_t>{0} : read(into, at);
        };
        ANEL_TRY(for_each_chunk(read_until_hit, range, [&](BytesView chunk, std::uint64_t) {
            const std::size_t searched = rest.size();
            rest += as_text(chunk);
            std::size_t begin = 0;
            for (auto end = rest.find('\n', searched); end != std::string::npos && !hit; end = rest.find('\n', begin)) {
                if (is_hit(std::string_view{rest}.substr(begin, end + 1 - begin))) hit = offset + begin;
                begin = end + 1;
            }
            if (!hit && rest.size() - begin > line_bytes_max) {
                if (filter_.has_values(rest)) hit = offset;
                begin = rest.size() - overlap_bytes;
            }
            rest.erase(0, begin);
            offset += begin;
            return Result<void>{};
        }));
        return !hit && is_hit(rest) ? offset : hit;
    }

    /// Whether a file, an archive, or anything in a folder is a hit. What is gone meanwhile is none.
    Result<bool> is_in(const Folder& folder, const std::string& name) {
        const auto status = ANEL_TRY(folder.look_up(name, AT_SYMLINK_NOFOLLOW)).value_or(FileStatus{});
        if (status.is_folder()) {
            const auto inner = ANEL_TRY(folder.open_folder(name, O_NOFOLLOW));
            for (const auto& entry : ANEL_TRY(names_in_order(inner))) {
                if (ANEL_TRY(is_in(inner, entry))) return true;
            }
        }
        const auto file = status.is_regular() ? ANEL_TRY(folder.open_file(name, O_RDONLY | O_NOFOLLOW)) : File{};
        if (!file.valid()) return false;
        const bool is_archive = ANEL_TRY(file.read_start(4)) == "\x28\xb5\x2f\xfd";  // a temporary one has no suffix
        auto text = ANEL_TRY(StoredText::of(file, is_archive, 0));
        return ANEL_TRY(find(text.reader(), {0, UINT64_MAX})).has_value();
    }

    /// Whether a long line that has not ended yet is a hit.
    [[nodiscard]] bool has_unended_hit() {
        return std::ranges::any_of(std::exchange(unended_, {}), [&](const auto& line) {
            return filter_.has_values(line.second) || filter_.passes_payload(line.second);
        });
    }
    /// Like is_in(), for something that no other file continues.
    Result<bool> is_in_whole(const Folder& folder, const std::string& name) {
        const bool is_found = ANEL_TRY(is_in(folder, name));
        return has_unended_hit() || is_found;
    }

private:
    [[nodiscard]] bool is_hit(std::string_view line) {
        // In a journal, the header of a record precedes its first line.
        constexpr std::string_view opening = R"({"sequence":)";
        const auto at = line.find(opening);
        if (at == std::string_view::npos) return filter_.has_values(line);
        Sequence sequence;
        std::from_chars(line.data() + at + opening.size(), line.data() + line.size(), sequence.value);
        MessageParser parser{{.round = {}, .first = sequence, .count = 1, .text = line.substr(at)}, Erased::keep};
        const auto* message = parser.next();
        if (message == nullptr || !message->payload()) return filter_.has_values(line) || erased_.contains(sequence);
        return (at > 0 && filter_.has_values(line.substr(0, at))) || is_hit(*message);
    }

    [[nodiscard]] bool is_hit(const ParsedMessage& message) {
        if (!message.client || erasure_in(message)) return false;
        if (erased_.contains(message.sequence)) return true;
        if (selection_.sequences && !selection_.sequences->contains(message.sequence)) return false;
        const auto time = message.client->time;
        if (time < since_ || (!until_.empty() && time > until_) || !filter_.passes_envelope(message)) return false;
        const auto payload = message.payload().value_or("");
        const auto piece = parse_piece(payload);
        return piece ? is_hit(*piece) : filter_.passes_payload(payload);
    }

    [[nodiscard]] bool is_hit(const Piece& piece) {
        constexpr std::size_t joined_bytes_max = std::size_t{1} << 30U;
        auto begun = unended_.extract(std::string{piece.before});
        auto line = (begun ? std::move(begun.mapped()) : std::string{}).append(piece.text);
        const bool is_broken = !begun && !piece.before.empty();
        if (line.size() > joined_bytes_max || (is_broken && filter_.has_values(piece.text))) return true;
        if (piece.after.empty()) return filter_.passes_payload(line);
        unended_.insert_or_assign(std::string{piece.after}, std::move(line));
        return false;
    }

    const ErasureSelection& selection_;
    const SequenceSet& erased_;
    MessageFilter filter_{selection_.filter};
    std::map<std::string, std::string> unended_;  ///< the beginnings of long lines, by their last link
    std::string since_ = selection_.period.since == 0 ? "" : utc_text(selection_.period.since);
    std::string until_ = selection_.period.until == 0 ? "" : utc_text(selection_.period.until);
};

std::string shown_path(const Folder& folder, const std::string& name) {
    std::string text;
    append_printable(text, folder.path_of(name));
    return text;
}

std::string cure_by_deleting(const Folder& folder, const std::string& name) {
    return shown_path(folder, name) + " may still have the text; delete it, or move it away";
}

/// Whether a ledger that an adoption has replaced, or has not finished, may have text of this output file or later ones.
Result<bool> may_have_text(const Folder& ledger, std::uint64_t first_file) {
    for (const auto& name : ANEL_TRY(ledger.names())) {
        if (name.starts_with(last_file_prefix) && parse_number(name.substr(last_file_prefix.size())) < first_file)
            return false;
    }
    for (const auto* inner : {"journal", "spare", "tail", "words2"}) {
        const auto folder = ANEL_TRY(ledger.open_folder(inner, O_NOFOLLOW));
        if (!ANEL_TRY(folder.names()).empty()) return true;
    }
    return false;
}

class FolderLeftovers {
public:
    FolderLeftovers(FolderReader& reader, const LeftoverSearch& search) : reader_{reader}, search_{search} {}

    Result<std::vector<std::string>> run() {
        // The nodes move appended text to the discarded copies, so search in that order.
        ANEL_TRY(search_gaps());
        for (const auto& name : ANEL_TRY(data_.names())) note(name, has_entry_text(name));
        ANEL_TRY(search_discarded());
        return std::move(lines_);
    }

private:
    /// What cannot be read may have the text.
    void note(const std::string& name, const Result<bool>& has_text) {
        if (has_text.value_or(true)) lines_.push_back(cure_by_deleting(data_, name));
    }

    /// A damaged part of an erased message need not have the values, so its place counts too. Without values, every
    /// copy from the same file does.
    Result<void> search_discarded() {
        const auto copies = ANEL_TRY(list_discarded_text(reader_.folders()));
        if (copies.empty()) return {};
        const auto files = ANEL_TRY(locate_listed(reader_, search_.erased));
        for (const auto& copy : copies) {
            std::string_view rest = copy;
            const auto number = parse_number(take_until('-', rest));
            const auto offset = parse_number(take_until('-', rest)).value_or(0);
            const auto file = std::ranges::find(files, number, [](const ListedText& text) { return text.file.number; });
            const auto has_offset = [&](const ByteRange& range) { return range.begin < offset && offset < range.end; };
            const bool is_suspect = file != files.end() &&
                                    (!search_.selection.has_values() || std::ranges::any_of(file->ranges, has_offset));
            const auto name = std::format("{}/{}", discarded_folder, copy);
            note(name, is_suspect ? true : aside_.is_in_whole(data_, name));
        }
        return {};
    }

    Result<bool> has_entry_text(const std::string& name) {
        if (name == restoring_folder) return true;  // an interrupted restore has left it
        if (name.starts_with(".anel.") && name != discarded_folder) return has_old_ledger_text(name);
        const auto number = rotated_number(name);
        if (!number && name.starts_with("output")) return name != output_name;  // it may be in any format
        if (!number) {
            const bool is_temporary = is_hidden_name(name) || waiting_file(name);
            return is_temporary && !search_.is_preview && ANEL_TRY(aside_.is_in_whole(data_, name));
        }
        if (*number >= output_.newest().number || ANEL_TRY(output_.is_expired(*number)))
            return aside_.is_in_whole(data_, name);
        const auto& file = output_.manifest().file(*number);
        const bool has_twin = data_.find(rotated_name(*number)) && data_.find(archive_name(*number));
        if (has_twin && name != output_.name_of(file))
            return !search_.is_preview && ANEL_TRY(aside_.is_in_whole(data_, name));
        const auto bytes = output_.end_of(*number) - file.base;
        if (name != rotated_name(*number) || data_.size_of(name) <= bytes) return false;
        const auto plain = ANEL_TRY(data_.open_file(name));
        if (plain.valid() && ANEL_TRY(unnumbered_.find(plain.reader(), {bytes, UINT64_MAX}))) {
            lines_.push_back(
                std::format("another program has appended the text to {}; wait until the nodes have moved "
                            "it to {}, and run this command again",
                            shown_path(data_, name), discarded_folder));
        }
        return false;
    }

    Result<bool> has_old_ledger_text(const std::string& name) {
        if (!data_.find(name, AT_SYMLINK_NOFOLLOW).value_or(FileStatus{}).is_folder()) return false;
        const auto ledger = ANEL_TRY(data_.open_folder(name, O_NOFOLLOW));
        const auto first = search_.selection.has_values() ? std::nullopt : search_.erased.first_from({1});
        if (first && ANEL_TRY(may_have_text(ledger, output_.manifest().with_sequence(*first).number))) return true;
        // Its other files hold numbers and keys, in which a short value would be found by chance.
        for (const auto* inner : {"journal", "spare", "tail"}) {
            if (ANEL_TRY(aside_.is_in_whole(ledger, inner))) return true;
        }
        return false;
    }

    /// Adopted text and accepted losses have a checksum, but no sequences.
    Result<void> search_gaps() {
        const auto ledger = ANEL_TRY(open_to_read(reader_.folders().path));
        auto gaps = ledger.mark.value_or(CheckpointMark{}).gaps;
        if (!ledger.mark) gaps.push_back({.bytes = {0, ledger.file.identity().adopted_bytes}});
        const auto& output = ledger.output;
        for (const auto& gap : gaps) {
            for (auto at = std::max(gap.bytes.begin, ANEL_TRY(output.begin())); at < gap.bytes.end;) {
                const auto& file = output.manifest().with_offset(at);
                const ByteRange range{at, std::min(gap.bytes.end, output.end_of(file.number))};
                const auto first = ANEL_TRY(unnumbered_.find(output.text(), range));
                if (const auto hit = unnumbered_.has_unended_hit() ? first.value_or(at) : first)
                    name_gap(file == output.newest() ? output_name : output.name_of(file), *hit - file.base);
                at = range.end;
            }
        }
        return {};
    }

    void name_gap(const std::string& name, std::uint64_t offset) {
        const auto& folders = reader_.folders();
        const auto cure = folders.has_backup_files()
                              ? "delete this backup, and make a new one"
                              : std::format(
                                    "stop the nodes, {}overwrite each such text with as many spaces, run anel repair "
                                    "--adopt {}, and start them again",
                                    name.ends_with(".zst") ? "unpack the file with zstd -d --rm, " : "",
                                    shell_word(folders.path.string()));
        lines_.push_back(std::format("{} has the text in a line that is no message, at byte {}; {}",
                                     shown_path(data_, name), offset, cure));
    }

    FolderReader& reader_;
    const LeftoverSearch& search_;
    const Folder& data_ = reader_.folders().data;
    const OutputReader& output_ = reader_.output();
    SequenceSet none_;
    TextSearch aside_{search_.selection, search_.erased};
    TextSearch unnumbered_{search_.selection, none_};  ///< later messages may have taken over the sequences in it
    std::vector<std::string> lines_;
};

/// Whether `anel mirror` is copying this ledger into the folder now.
Result<bool> is_following(const Folder& mirror, LedgerId ledger) {
    const auto state = ANEL_TRY(mirror.open_file(mirror_state_name, O_RDONLY | O_NONBLOCK));
    if (!state.valid() || !ANEL_TRY(state.read_start(128)).contains(hash_text(ledger.value))) return false;
    return ANEL_TRY(mirror.open_folder(".")).lock(LockKind::shared) == Lock::busy;
}

}  // namespace

ReadResult<std::vector<std::string>> find_leftovers(const std::filesystem::path& folder, const LeftoverSearch& search) {
    FolderReader reader{folder};
    ANEL_TRY(reader.refresh());
    return ANEL_TRY(FolderLeftovers(reader, search).run());
}

Result<std::vector<std::string>> find_in_mirror(const ListedCopy& mirror, const FolderReader& folder,
                                                const LeftoverSearch& search) {
    const auto target = ANEL_TRY(Folder::open(mirror.place));
    const bool is_running = ANEL_TRY(is_following(target, folder.identity().id));
    TextSearch text{search.selection, search.erased};
    TextSearch earlier{search.selection, search.erased};
    std::vector<std::string> lines;
    const auto begun = env().now();
    const auto has_text = [&](const std::string& name) -> Result<bool> {
        if (is_running && search.is_preview) return false;
        while (ANEL_TRY(text.is_in(target, name))) {
            if (!is_running || env().now() - begun >= search.timeout) return true;
            env().sleep(std::chrono::milliseconds{50});
        }
        return false;
    };
    // A running mirror may rename output.txt, so also search that before the others are listed.
    bool is_behind = is_running && ANEL_TRY(has_text(output_name));
    for (const auto& name : ANEL_TRY(names_in_order(target))) {
        if (name.starts_with("earlier.") && ANEL_TRY(earlier.is_in_whole(target, name)))
            lines.push_back(cure_by_deleting(target, name));
        is_behind = is_behind || (is_text_name(name) && ANEL_TRY(has_text(name)));
    }
    if (!is_behind && (is_running || !text.has_unended_hit())) return lines;
    lines.push_back(
        std::format("{} still has the text; {} anel mirror {} {} until it has caught up", mirror.text(),
                    is_running ? "stop it, delete its output files, and run" : "delete its output files, or run",
                    shell_word(folder.folders().path.string()), shell_word(mirror.place)));
    return lines;
}

}  // namespace anel
