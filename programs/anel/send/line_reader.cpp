#include "programs/anel/send/line_reader.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <format>

#include "common/base/assert.hpp"
#include "common/files/io/folder.hpp"
#include "common/hash/xxh3.hpp"
#include "common/text/encoding.hpp"
#include "common/text/pieces.hpp"
#include "programs/shared/cli/console.hpp"

namespace anel::command {
namespace {

constexpr std::size_t compared_tail_bytes = 4096;
constexpr std::size_t tail_bytes_min = 256 * 1024;
/// Every piece but the last is longer than this, even with the lowest message size limit and the longest prefix.
constexpr std::size_t piece_bytes_min = 256;

struct CutText {
    std::vector<std::string_view> messages{};
    std::size_t bytes = 0;
};

/// Returns the first line without its ending, as far as it has arrived, and cut off a little beyond `line_bytes`.
std::string_view first_line(std::string_view text, char separator, std::size_t line_bytes) {
    const auto next = text.substr(0, line_bytes + 2);
    const auto line = next.substr(0, next.find(separator));
    return separator == '\n' ? without_cr(line) : line;
}

/// Returns the first `most` whole lines. It stops before a line that is too long, and before any but the first that
/// imitates a piece.
CutText cut_text(std::string_view text, char separator, std::size_t line_bytes, std::uint64_t most) {
    CutText cut;
    while (cut.messages.size() < most) {
        const auto line = first_line(text.substr(cut.bytes), separator, line_bytes);
        if (line.size() > line_bytes || (cut.bytes > 0 && imitates_piece(line))) break;
        const auto end = text.find(separator, cut.bytes + line.size());
        if (end == text.npos) break;
        cut.messages.push_back(line);
        cut.bytes = end + 1;
    }
    return cut;
}

/// Returns the offset of the first hole, or npos. A hole is a run of 64 or more zeros. In newline-separated input,
/// zeros at the start of a line or at the end of the text are also a hole. A single NUL inside a line is preserved.
std::size_t find_hole(std::string_view text, char separator, bool starts_line) {
    for (auto at = text.find('\0'); at != text.npos;) {
        const auto end = std::min(text.find_first_not_of('\0', at), text.size());
        if (separator == '\0') {
            if (at > 0) ++at;  // the first zero terminates a message
            if (end - at >= hole_bytes_min - 1) return at;
        } else if ((at == 0 ? starts_line : text[at - 1] == '\n') || end == text.size() || end - at >= hole_bytes_min) {
            return at;
        }
        at = text.find('\0', end);
    }
    return text.npos;
}

/// Returns the end of the last data extent before `bytes`. File systems without sparse files report everything as data.
std::uint64_t end_of_data(const File& file, std::uint64_t bytes) {
    std::uint64_t low = 0;
    for (auto high = bytes; low < high;) {
        const auto middle = low + (high - low) / 2;
        const auto data = ::lseek(file.fd(), static_cast<off_t>(middle), SEEK_DATA);
        if (data < 0 && errno != ENXIO) return bytes;
        if (data < 0 || static_cast<std::uint64_t>(data) >= high) high = middle;
        else low = std::max(middle, static_cast<std::uint64_t>(data)) + 1;
    }
    return low;
}

void free_hash(XXH3_state_t* hash) { XXH3_freeState(hash); }

}  // namespace

LineReader::LineReader(File file, Wanted wanted)
    : file_{std::move(file)}, wanted_{std::move(wanted)}, hash_{XXH3_createState(), free_hash} {
    ANEL_ASSERT(hash_ != nullptr);
    XXH3_64bits_reset(hash_.get());
    is_file_ = file_.status().value_or(FileStatus{}).is_regular();
    if (is_file_) origin_ = static_cast<std::uint64_t>(::lseek(file_.fd(), 0, SEEK_CUR));
    // Each batch costs a sync. A larger pipe lets the writer produce the next batch in the meantime.
    else ::fcntl(file_.fd(), F_SETPIPE_SZ, static_cast<int>(batch_bytes_max - 1));
}

Result<LineReader> LineReader::of_input(File file, Wanted wanted) {
    LineReader reader{std::move(file), std::move(wanted)};
    reader.stream_ = ANEL_TRY(UnpackedInput::of_input(reader.file_, reader.name(), reader.is_text()));
    if (reader.is_file_ && !reader.is_archive()) reader.stream_.reset();
    return reader;
}

Result<LineReader> LineReader::of_log(File file, Wanted wanted) {
    LineReader reader{std::move(file), std::move(wanted)};
    reader.is_log_ = true;
    reader.origin_ = 0;
    reader.stream_ = ANEL_TRY(UnpackedInput::of_archive(reader.file_, reader.name()));
    return reader;
}

Result<bool> trim_zeros(const File& file, std::uint64_t& bytes) {
    constexpr std::uint64_t block_bytes_max = 256 * 1024;
    constexpr int blocks_max = 64;
    std::string block;
    std::uint64_t wanted = 1;
    for (int blocks = 0; bytes > 0; ++blocks, wanted = std::min(wanted * 64, block_bytes_max)) {
        if (blocks == blocks_max) return false;
        block.assign(std::min(wanted, bytes), '\0');
        ANEL_TRY(file.read(std::as_writable_bytes(std::span{block}), bytes - block.size()));
        bytes -= block.size();
        // A block is all zeros if its first byte is zero and every byte equals the next. Testing this with memcmp() is
        // much faster than searching for a nonzero byte.
        if (block[0] != '\0' || std::memcmp(block.data(), block.data() + 1, block.size() - 1) != 0) {
            bytes += block.find_last_not_of('\0') + 1;
            break;
        }
        if (bytes > 0 && ::lseek(file.fd(), static_cast<off_t>(bytes - 1), SEEK_DATA) != static_cast<off_t>(bytes - 1))
            bytes = end_of_data(file, bytes);
    }
    return true;
}

Result<bool> LineReader::fill(std::chrono::milliseconds wait) {
    if (const auto bytes = compared_tail_bytes + fill_bytes_; buffer_bytes_ < bytes) {
        auto larger = std::make_unique_for_overwrite<char[]>(bytes);
        text_ = {larger.get(), text_.copy(larger.get(), text_.size())};
        buffer_ = std::move(larger);
        buffer_bytes_ = bytes;
    }
    return stream_ ? fill_from_stream(wait) : fill_from_file();
}

void LineReader::release_buffer() {
    std::string{}.swap(prefixed_);
    if (stream_) return;
    text_ = {};
    buffer_.reset();
    buffer_bytes_ = hidden_bytes_ = 0;
}

void LineReader::release_tail() {
    if (tail_.size() > compared_tail_bytes) std::string{last_bytes()}.swap(tail_);
}

std::string_view LineReader::last_bytes() const {
    return std::string_view{tail_}.substr(tail_.size() - std::min(tail_.size(), compared_tail_bytes));
}

Result<bool> LineReader::fill_without_zeros(std::uint64_t text_bytes) {
    text_bytes_ = text_bytes;
    for (const auto until = position_.bytes + 8 * batch_bytes_max;;) {
        text_ = {text_.data(), text_.size() + std::exchange(hidden_bytes_, 0)};
        ANEL_TRY(fill());
        const auto hole = find_hole(text_, wanted_.separator, !is_after_piece());
        if (hole == text_.npos) return false;
        // A program may be filling a memory-mapped file as we read it. Zeros therefore count as a hole only if data
        // already followed them before this read.
        const bool is_hole = is_archive() || position_.bytes + hole < text_bytes;
        if (is_hole && hole == 0 && position_.bytes < until) {
            consume(std::min(text_.find_first_not_of('\0'), text_.size()), 0);
            continue;
        }
        hidden_bytes_ = text_.size() - hole;
        text_ = text_.substr(0, hole);
        at_end_ = !is_hole;
        return is_hole && hole > 0 && text_.find(wanted_.separator) == text_.npos;
    }
}

/// Reads new data together with the last bytes that we already consumed, and checks that those bytes are unchanged.
/// This detects truncation even if the file has since grown back past our position.
Result<bool> LineReader::fill_from_file() {
    text_ = {};
    const auto known = last_bytes();
    const auto wanted = known.size() + std::min<std::uint64_t>(fill_bytes_, limit_ - position_.bytes);
    const auto from = static_cast<off_t>(origin_ + position_.bytes - known.size());
    const auto got = ::pread(file_.fd(), buffer_.get(), wanted, from);
    if (got < 0) return io_failure("read " + name(), errno);
    const std::string_view all{buffer_.get(), static_cast<std::size_t>(got)};
    if (!all.starts_with(known)) changed_ = true;
    if (!changed_) text_ = all.substr(known.size());
    at_end_ = text_.size() < fill_bytes_;
    return false;
}

Result<bool> LineReader::fill_from_stream(std::chrono::milliseconds wait) {
    const auto before = text_.size();
    if (before > 0) std::memmove(buffer_.get(), text_.data(), before);
    text_ = {buffer_.get(), before};
    const auto filled = before + ANEL_TRY(stream_->read({buffer_.get() + before, fill_bytes_ - before}, wait));
    at_end_ = stream_->at_end();
    text_ = {buffer_.get(), filled};
    return filled > before;
}

/// Reads until `bytes` bytes are buffered. Returns false if the source is too short.
Result<bool> LineReader::need(std::size_t bytes) {
    using std::chrono::steady_clock;
    for (auto heard = steady_clock::now(); text_.size() < bytes;) {
        if (!is_log_ && signalled()) return failure(ErrorCode::io_failed, "stopped before the end of the input");
        if (ANEL_TRY(fill(std::chrono::milliseconds{100}))) heard = steady_clock::now();
        const std::chrono::duration<double> silence = steady_clock::now() - heard;
        if (is_file_ || at_end_ || silence.count() > wanted_.silence_s) break;
    }
    return text_.size() >= bytes;
}

void LineReader::consume(std::size_t bytes, std::uint64_t lines) {
    if (bytes == 0) return;
    auto left = text_.substr(0, bytes);
    const auto hash = [&](std::size_t count) {
        XXH3_64bits_update(hash_.get(), left.data(), count);
        left.remove_prefix(count);
    };
    for (std::size_t end = 0;
         is_log_ && marked_lines_ < Fingerprint::lines_max && (end = left.find(wanted_.separator)) != left.npos;) {
        hash(end + 1);
        if (Fingerprint::has_mark_for(++marked_lines_)) fingerprint_.add(XXH3_64bits_digest(hash_.get()));
    }
    hash(left.size());
    position_ = {position_.bytes + bytes, position_.lines + lines, XXH3_64bits_digest(hash_.get())};
    const auto kept = is_log_ ? tail_bytes_min : compared_tail_bytes;
    if (bytes >= kept) tail_.clear();
    else if (tail_.size() > 2 * kept) tail_.erase(0, tail_.size() - kept);
    tail_ += text_.substr(0, bytes).substr(bytes - std::min(bytes, kept));
    text_.remove_prefix(bytes);
}

std::uint64_t LineReader::hash_with(std::string_view more) const {
    const Hash whole{XXH3_createState(), free_hash};
    ANEL_ASSERT(whole != nullptr);
    XXH3_copyState(whole.get(), hash_.get());
    XXH3_64bits_update(whole.get(), more.data(), more.size());
    return XXH3_64bits_digest(whole.get());
}

Result<bool> LineReader::skip_to(std::uint64_t bytes) {
    while (position_.bytes < bytes) {
        if (!ANEL_TRY(need(1))) return false;
        consume(std::min<std::uint64_t>(text_.size(), bytes - position_.bytes), 0);
    }
    return true;
}

Result<bool> LineReader::leads_to(const Prefix& end) {
    const auto bytes = end.bytes - position_.bytes;
    return end.bytes >= position_.bytes && ANEL_TRY(need(bytes)) && hash_with(text_.substr(0, bytes)) == end.hash;
}

/// Skips the stored messages of a partially stored batch. The whole batch is verified, because only its final hash is
/// known.
Result<bool> LineReader::pass_begun(const SavedBatch& batch, std::uint64_t messages) {
    if (!ANEL_TRY(pass_bytes(batch.begin)) || !ANEL_TRY(leads_to(batch.end))) return false;
    return pass_lines(position_.lines + batch.lines_in(messages, position_.lines));
}

Result<bool> LineReader::pass_counted(const FileEntry& file) {
    for (const auto& prefix : {file.first_batch, file.counted}) {
        if (position_.bytes > prefix.bytes) continue;
        if (!ANEL_TRY(skip_to(prefix.bytes)) || position_.hash != prefix.hash) return false;
    }
    position_.lines = file.counted.lines;  // counting the lines would be slower than hashing them
    return file.begun_messages == 0 ? Result<bool>{position_ == file.counted}
                                    : pass_begun(file.begun, file.begun_messages);
}

Result<bool> LineReader::pass_bytes(std::uint64_t bytes) {
    while (position_.bytes < bytes) {
        if (!ANEL_TRY(need(1))) return false;
        const auto next = text_.substr(0, bytes - position_.bytes);
        consume(next.size(), static_cast<std::uint64_t>(std::ranges::count(next, wanted_.separator)));
    }
    return true;
}

Result<bool> LineReader::pass_lines(std::uint64_t lines) {
    while (position_.lines < lines) {
        if (!ANEL_TRY(need(1))) return false;
        const auto cut = cut_text(text_, wanted_.separator, text_.size(), lines - position_.lines);
        consume(cut.messages.empty() ? text_.size() : cut.bytes, cut.messages.size());
    }
    return true;
}

Result<ReadLines> LineReader::give(ReadLines lines, std::size_t bytes, std::uint64_t whole_lines) {
    if (lines.messages.empty()) return lines;
    if (is_file_ && origin_ + position_.bytes + bytes > synced_) {
        // The trailing zeros of a memory-mapped log will be overwritten later, so they do not count as synced.
        synced_ = is_archive() ? UINT64_MAX : is_log_ ? text_bytes_ : ANEL_TRY(file_.status()).bytes;
        // Some read-only file systems do not support syncing.
        ANEL_TRY(file_.sync_if_possible());
    }
    if (is_text()) warn_unless_utf8(text_.substr(0, bytes), name());
    lines.batch.begin = position_.bytes;
    consume(bytes, whole_lines);
    lines.batch.end = position_;
    fill_bytes_ = std::max(batch_bytes_max, text_.size() + hidden_bytes_);
    lines.batch.messages = lines.messages.size();
    return lines;
}

/// Returns whether the position is inside a long line. It goes by the text alone, so it also holds after a restart.
bool LineReader::is_after_piece() const {
    if (tail_.size() < piece_bytes_min) return false;
    const auto last = std::string_view{tail_}.substr(tail_.size() - piece_bytes_min);
    const bool is_after_hole = is_log_ && last.find_first_not_of('\0', last.size() - hole_bytes_min) == last.npos;
    return !is_after_hole && last.find(wanted_.separator) == last.npos;
}

bool LineReader::needs_mark(std::size_t piece_bytes) const {
    const auto line = first_line(text_, wanted_.separator, piece_bytes);
    return line.size() > piece_bytes || imitates_piece(line) || is_after_piece();
}

void LineReader::add_prefix(std::string_view prefix, std::vector<std::string_view>& messages) {
    if (prefix.empty()) return;
    prefixed_.clear();
    for (const auto message : messages) prefixed_.append(prefix).append(message);
    std::size_t at = 0;
    for (auto& message : messages) {
        message = std::string_view{prefixed_}.substr(at, prefix.size() + message.size());
        at += message.size();
    }
}

/// Returns one marked piece as a batch. Its links are the hashes of the input before and after it.
Result<ReadLines> LineReader::give_piece(std::string_view piece, PieceEnd end, std::string_view prefix) {
    const auto before = is_after_piece() ? PieceLink{position_.hash} : std::nullopt;
    if (end == PieceEnd::inside_line && std::exchange(long_line_, position_.lines + 1) != position_.lines + 1) {
        print_send_notice(
            std::format("{}: line {} exceeds the message size limit and is sent in pieces", name(), long_line_));
    }
    const std::size_t separators = end == PieceEnd::separator ? 1 : 0;
    const auto bytes = separators > 0 ? text_.find(wanted_.separator, piece.size()) + 1 : piece.size();
    auto lines = ANEL_TRY(give({{}, {piece}}, bytes, separators));
    const auto after = end == PieceEnd::inside_line ? PieceLink{position_.hash} : std::nullopt;
    add_prefix(piece_mark(before, after).append(before ? "" : prefix), lines.messages);
    return lines;
}

/// Checks the start of the input, and skips its byte order mark.
Result<void> LineReader::begin_text() {
    if (position_.bytes > 0 || !is_text()) return {};
    ANEL_TRY(check_is_text({text_.data(), text_.size() + hidden_bytes_}, name()));
    mark_bytes_ = text_.size() - without_utf8_mark(text_).size();
    consume(mark_bytes_, 0);
    return {};
}

Result<ReadLines> LineReader::take(std::size_t message_bytes, std::string_view prefix, std::uint64_t most) {
    ANEL_TRY(begin_text());
    const auto line_bytes = message_bytes - prefix.size();
    CutText cut;
    if (needs_mark(line_bytes)) {
        const auto piece_bytes = line_bytes - piece_mark_bytes_max;
        cut = cut_text(text_, wanted_.separator, piece_bytes, 1);
        if (!cut.messages.empty()) return give_piece(cut.messages.front(), PieceEnd::separator, prefix);
        if (first_line(text_, wanted_.separator, piece_bytes).size() > piece_bytes)
            return give_piece(next_piece(text_, piece_bytes), PieceEnd::inside_line, prefix);
    } else {
        cut = cut_text(text_.substr(0, batch_bytes_max), wanted_.separator, line_bytes, most);
        // A line that is longer than a batch gets a batch of its own, and the buffer grows until it holds one message.
        if (cut.messages.empty()) cut = cut_text(text_, wanted_.separator, line_bytes, 1);
    }
    if (cut.messages.empty() && !at_end_ && text_.size() + hidden_bytes_ == fill_bytes_ && fill_bytes_ < line_bytes + 2)
        fill_bytes_ = std::min(2 * fill_bytes_, line_bytes + 2);
    const auto count = cut.messages.size();
    auto lines = ANEL_TRY(give({{}, std::move(cut.messages)}, cut.bytes, count));
    add_prefix(prefix, lines.messages);
    return lines;
}

Result<ReadLines> LineReader::take_again(const Prefix& end, std::uint64_t most, std::size_t message_bytes,
                                         std::string_view prefix) {
    fill_bytes_ = std::max(fill_bytes_, message_bytes + 2);
    const auto bytes = std::min<std::uint64_t>(end.bytes - std::min(end.bytes, position_.bytes), fill_bytes_);
    if (bytes == 0 || !ANEL_TRY(need(bytes))) return ReadLines{};
    if (text_.substr(0, bytes).contains(wanted_.separator)) return take(message_bytes, prefix, most);
    // This is a piece of a long line, or a line that was sent before it had ended.
    const auto piece_bytes = message_bytes - prefix.size() - piece_mark_bytes_max;
    ANEL_TRY(need(message_bytes + 2));
    if (first_line(text_, wanted_.separator, piece_bytes).size() > piece_bytes &&
        next_piece(text_, piece_bytes).size() == bytes)
        return give_piece(text_.substr(0, bytes), PieceEnd::inside_line, prefix);
    const auto later_bytes = text_.size() - bytes;
    text_.remove_suffix(later_bytes);
    auto lines = take_rest(message_bytes, prefix);
    text_ = {text_.data(), text_.size() + later_bytes};
    fill_bytes_ = std::max(fill_bytes_, text_.size());
    return lines;
}

Result<ReadLines> LineReader::take_rest(std::size_t message_bytes, std::string_view prefix) {
    const auto line_bytes = message_bytes - prefix.size();
    ANEL_ASSERT(!text_.empty());
    // No line feed has followed a CR at the end, so it is part of the message, which may now be too long.
    if (text_.size() > line_bytes || needs_mark(line_bytes)) {
        const auto piece = next_piece(text_, line_bytes - piece_mark_bytes_max);
        return give_piece(piece, piece.size() < text_.size() ? PieceEnd::inside_line : PieceEnd::end_of_text, prefix);
    }
    auto lines = ANEL_TRY(give({{}, {text_}}, text_.size(), 0));
    add_prefix(prefix, lines.messages);
    return lines;
}

}  // namespace anel::command
