#include "store/read/excerpt.hpp"

#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <format>
#include <iterator>
#include <span>
#include <thread>
#include <utility>

#include "common/reading/erased_line.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/data_folder.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel {
namespace {

/// No message is this long, even with escapes. The limit keeps a damaged file from exhausting memory.
constexpr std::size_t excerpt_line_bytes_max = std::size_t{1} << 30U;

/// Consumes `prefix`, a number, and the character after the number.
std::optional<std::uint64_t> take_field(std::string_view& text, std::string_view prefix, char end) {
    if (!text.starts_with(prefix)) return std::nullopt;
    text.remove_prefix(prefix.size());
    return parse_number(take_until(end, text));
}

/// The inverse of utc_text().
std::optional<WallTime> parse_utc_text(std::string_view text) {
    using namespace std::chrono;
    if (text.size() != std::string_view{"2026-12-26T14:00:03.000250Z"}.size()) return std::nullopt;
    bool is_valid = true;
    const auto at = [&](std::size_t begin, std::size_t digits) {
        const auto number = parse_number<unsigned>(text.substr(begin, digits));
        is_valid = is_valid && number.has_value();
        return number.value_or(0);
    };
    const year_month_day date{year{static_cast<int>(at(0, 4))}, month{at(5, 2)}, day{at(8, 2)}};
    const auto clock = hours{at(11, 2)} + minutes{at(14, 2)} + seconds{at(17, 2)} + microseconds{at(20, 6)};
    if (!is_valid || !date.ok()) return std::nullopt;
    return (sys_days{date} + clock).time_since_epoch().count();
}

}  // namespace

Excerpt excerpt_of(Folder folder, std::vector<std::string> names) {
    std::erase_if(names, [](const std::string& name) { return !name.starts_with("output"); });
    std::ranges::sort(names, {}, [](const std::string& name) { return std::pair{rotated_number(name), name}; });
    Excerpt excerpt{std::move(folder), {}, {}};
    for (const auto& name : names) {
        const auto number = rotated_number(name).value_or(0);
        const bool is_duplicate = !excerpt.names.empty() && excerpt.names.back() == rotated_name(number);
        const bool is_read = name == rotated_name(number) || (name == archive_name(number) && !is_duplicate);
        (is_read ? excerpt.names : excerpt.others).push_back(name);
    }
    return excerpt;
}

Result<std::optional<Excerpt>> open_excerpt(const std::filesystem::path& folder) {
    const auto opened = DataFolder::open(folder, Intent::enter);
    if (!opened || opened->kind() != FolderKind::excerpt) return std::nullopt;
    auto excerpt = excerpt_of(opened->data, opened->data.names().value_or(std::vector<std::string>{}));
    if (excerpt.names.empty()) return std::nullopt;
    auto lines = ExcerptLines::open(excerpt, excerpt.names.front());
    if (lines && lines->next().value_or("").starts_with("Container ")) {
        return failure(ErrorCode::bad_configuration,
                       std::format("{} has no ledger, and its files use the classic format, whose lines have no "
                                   "sequence numbers",
                                   folder.string()),
                       "specify the data folder or a backup");
    }
    return excerpt;
}

std::optional<RoundText> parse_excerpt_line(std::string_view line) {
    constexpr std::string_view before_time = R"("time":")";
    auto rest = line;
    const auto sequence = take_field(rest, R"({"sequence":)", ',');
    const auto round = take_field(rest, R"("round":)", ',');
    if (!sequence || *sequence == 0 || !round || !rest.ends_with('\n')) return std::nullopt;
    std::optional<WallTime> time;
    if (rest.starts_with(R"("container":)") || hash_of_erased(line)) time = 0;
    if (rest.starts_with(before_time)) {
        rest.remove_prefix(before_time.size());
        time = parse_utc_text(take_until('"', rest));
    }
    if (!time) return std::nullopt;
    return RoundText{.round = {*round}, .wall_us = *time, .first = {*sequence}, .count = 1, .text = line};
}

Result<ExcerptLines> ExcerptLines::open(const Excerpt& excerpt, const std::string& name) {
    ExcerptLines lines;
    lines.name_ = name;
    lines.file_ = ANEL_TRY(excerpt.folder.open_file(name, O_RDONLY | O_NONBLOCK));
    if (!ANEL_TRY(lines.file_.status()).is_regular())
        return failure(ErrorCode::io_failed, name + " is not a regular file");
    // Without the size of the text, the reader ignores the seek table, and sees exactly what zstdcat prints.
    if (name.ends_with(".zst")) lines.archive_ = ANEL_TRY(ArchiveReader::open(lines.file_, 0));
    return lines;
}

Result<std::string_view> ExcerptLines::next() {
    while (true) {
        auto end = text_.find('\n', used_);
        while (end == std::string::npos) {
            const std::size_t searched = text_.size() - used_;
            if (!ANEL_TRY(fill())) break;
            end = text_.find('\n', searched);
        }
        const auto line = std::string_view{text_}.substr(used_, end == std::string::npos ? end : end + 1 - used_);
        used_ += line.size();
        if (line.empty() || line.find_first_not_of(" \n") != std::string_view::npos) return line;
    }
}

Result<bool> ExcerptLines::fill() {
    text_.erase(0, std::exchange(used_, 0));
    const std::size_t before = text_.size();
    if (before > excerpt_line_bytes_max) return failure(ErrorCode::io_failed, name_ + " has a line of more than 1 GiB");
    text_.resize(before + archive_frame_bytes);
    const auto into = std::as_writable_bytes(std::span{text_}).subspan(before);
    auto read = archive_ ? archive_->read(file_, into, offset_) : file_.read(into, offset_);
    text_.resize(before + read.value_or(0));
    if (!read) return forward_error(read);
    offset_ += *read;
    if (*read == 0 && archive_ && archive_->has_met_damage())
        return failure(ErrorCode::io_failed, std::format("{} is damaged after byte {} of its text", name_, offset_));
    return *read > 0;
}

ReadResult<void> ExcerptSource::open_file(std::size_t file) {
    message_.reset();
    file_ = file;
    lines_ = ANEL_TRY(ExcerptLines::open(excerpt_, excerpt_.names[file]));
    return advance();
}

ReadResult<void> ExcerptSource::advance() {
    const auto before = std::exchange(message_, std::nullopt);
    const auto line = ANEL_TRY(lines_->next());
    if (line.empty()) return {};
    const auto message = parse_excerpt_line(line);
    if (!message || (before && message->first <= before->first)) {
        return read_failure(
            ReadFault::damaged,
            std::format("{} has an invalid or out-of-order line {}", excerpt_.names[file_],
                        before ? std::format("after sequence {}", before->first.value) : "at its start"));
    }
    message_ = message;
    return {};
}

ReadResult<void> ExcerptSource::survey() {
    if (end_) return {};
    files_.clear();
    for (std::size_t file = 0; file < excerpt_.names.size(); ++file) {
        ANEL_TRY(open_file(file));
        if (message_) files_.emplace(message_->first, file);
    }
    if (files_.empty()) return read_failure(ReadFault::damaged, "the exported files contain no messages");
    ANEL_TRY(open_file(files_.rbegin()->second));
    Sequence last;
    while (message_) {
        last = message_->first;
        ANEL_TRY(advance());
    }
    end_ = last;
    return {};
}

ReadResult<std::optional<Bounds>> ExcerptSource::find(const Search& search, std::chrono::milliseconds) {
    if (search.offset != 0)
        return read_failure(ReadFault::malformed,
                            "byte offsets cannot be used with exported files; select messages by sequence or time");
    ANEL_TRY(survey());
    const Sequence oldest = files_.begin()->first;
    Bounds bounds{
        .ledger = {}, .format = OutputFormat::jsonl, .oldest = oldest, .end = *end_, .first = oldest, .last = *end_};
    if (search == Search{}) return bounds;
    if (found_ && found_->first == search) return found_->second;
    bounds.first = end_->next();
    bounds.last = {};
    for (const auto& [first, file] : files_) {
        ANEL_TRY(open_file(file));
        while (message_) {
            if (!search.is_early(message_->wall_us)) {
                bounds.first = std::min(bounds.first, message_->first);
                if (!search.is_late(message_->wall_us)) bounds.last = message_->first;
            }
            ANEL_TRY(advance());
        }
    }
    bounds.last.value = std::max(bounds.last.value, bounds.first.value - 1);
    found_.emplace(search, bounds);
    return bounds;
}

ReadResult<void> ExcerptSource::seek(Sequence wanted) {
    const auto later = files_.upper_bound(wanted);
    if (later != files_.begin()) {
        const std::size_t file = std::prev(later)->second;
        if (!message_ || file_ != file || message_->first > wanted) ANEL_TRY(open_file(file));
        while (message_ && message_->first < wanted) ANEL_TRY(advance());
        if (message_ && message_->first == wanted) return {};
    }
    Sequence resume = later == files_.end() ? end_->next() : later->first;
    if (later != files_.begin() && message_) resume = std::min(resume, message_->first);
    return read_failure(
        ReadFault::removed,
        std::format("{} cannot be read: not in this excerpt", sequences_text(wanted, {resume.value - 1})), resume);
}

ReadResult<std::optional<ReadBatch>> ExcerptSource::read(const Cursor& cursor, std::size_t bytes,
                                                         std::chrono::milliseconds wait) {
    if (cursor.ledger != LedgerId{} || cursor.hash != 0)
        return read_failure(ReadFault::malformed,
                            "cursors cannot be used with exported files; select messages by sequence or time");
    ANEL_TRY(survey());
    ReadBatch batch{.rounds = {}, .next = cursor, .end = *end_};
    if (bytes == 0) return batch;
    if (cursor.sequence >= *end_) {
        std::this_thread::sleep_for(wait);  // an excerpt never grows
        return batch;
    }
    ANEL_TRY(seek(cursor.sequence.next()));
    texts_.clear();
    for (std::size_t size = 0; message_ && message_->first == batch.next.sequence.next() && size < bytes;) {
        batch.rounds.emplace_back(*message_).text = texts_.emplace_back(message_->text);
        size += message_->text.size();
        batch.next.sequence = message_->first;
        static_cast<void>(advance());  // deliver this batch first; the next seek() runs into the same error
    }
    return batch;
}

ReadResult<std::optional<CommittedCursor>> ExcerptSource::commit_cursor(const CommitCursor&,
                                                                        std::chrono::milliseconds) {
    return read_failure(ReadFault::name_refused, "named readers cannot be used with exported files; omit --reader");
}

}  // namespace anel
