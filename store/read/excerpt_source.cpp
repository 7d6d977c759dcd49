#include "store/read/excerpt_source.hpp"

#include <algorithm>
#include <format>
#include <iterator>
#include <thread>

namespace anel {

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
