#include "ring/command/send/line_reader.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstdio>
#include <cstring>

#include "common/assert.hpp"
#include "common/limits.hpp"
#include "ring/command/commands.hpp"
#include "ring/core/xxh3.hpp"

namespace anel::command {
namespace {

/// The longest line that is one message, and its separator.
constexpr std::size_t batch_bytes_max = limits::ClientLimits{}.message_bytes + 1;
constexpr std::size_t compared_tail_bytes = 4096;

struct CutText {
    std::vector<std::string_view> messages{};
    std::size_t bytes = 0;
    std::uint64_t lines = 0;
    std::vector<std::uint64_t> long_lines{};  ///< for each piece that does not end its line, the lines before it
};

/// The one rule by which bytes become messages. It depends on nothing but its arguments, so a restart finds the same.
CutText cut_text(std::string_view text, char separator, std::size_t piece_bytes, std::uint64_t most) {
    CutText cut;
    while (cut.messages.size() < most) {
        const auto next = text.substr(cut.bytes, piece_bytes + 1);
        const auto end = next.find(separator);
        if (end == next.npos && next.size() <= piece_bytes) break;
        cut.messages.push_back(next.substr(0, std::min(end, piece_bytes)));
        cut.bytes += cut.messages.back().size();
        if (end == next.npos) {
            cut.long_lines.push_back(cut.lines);
        } else {
            ++cut.bytes;
            ++cut.lines;
        }
    }
    return cut;
}

void free_hash(XXH3_state_t* hash) { XXH3_freeState(hash); }

}  // namespace

void tell_sender(const std::string& text) { std::fputs(fmt::format("anel send: {}\n", text).c_str(), stderr); }

LineReader::LineReader(Descriptor file, Wanted wanted)
    : file_{std::move(file)}, wanted_{std::move(wanted)}, hash_{XXH3_createState(), free_hash} {
    ANEL_ASSERT(hash_ != nullptr);
    XXH3_64bits_reset(hash_.get());
    is_file_ = status_at(file_.get(), "").value_or(FileStatus{}).is_regular;
    if (is_file_) origin_ = static_cast<std::uint64_t>(::lseek(file_.get(), 0, SEEK_CUR));
    // Each portion costs a sync. Meanwhile the writer of a pipe can fill the next one.
    else ::fcntl(file_.get(), F_SETPIPE_SZ, static_cast<int>(batch_bytes_max - 1));
}

Result<std::uint64_t> LineReader::size() {
    const auto bytes = ANEL_TRY(status_of(file_.get(), name())).bytes;
    if (bytes < size_) changed_ = true;
    size_ = bytes;
    return bytes;
}

Result<bool> LineReader::fill(std::chrono::milliseconds wait) {
    buffer_.resize(compared_tail_bytes + batch_bytes_max);
    return is_file_ ? fill_from_file() : fill_from_stream(wait);
}

/// Reads the last bytes before the position once more, in the same call. So a file that was truncated is noticed even if it
/// has grown beyond the position again.
Result<bool> LineReader::fill_from_file() {
    text_ = {};
    const auto wanted = tail_.size() + batch_bytes_max;
    const auto from = static_cast<off_t>(origin_ + position_.bytes - tail_.size());
    const auto got = ::pread(file_.get(), buffer_.data(), wanted, from);
    if (got < 0) return io_failure("read " + name(), errno);
    const std::string_view all{buffer_.data(), static_cast<std::size_t>(got)};
    if (!all.starts_with(tail_)) changed_ = true;
    if (!changed_) text_ = all.substr(tail_.size());
    at_end_ = changed_ || all.size() < wanted;
    return false;
}

Result<bool> LineReader::fill_from_stream(std::chrono::milliseconds wait) {
    const auto before = text_.size();
    if (before > 0) std::memmove(buffer_.data(), text_.data(), before);
    auto filled = before;
    for (pollfd readable{file_.get(), POLLIN, 0}; filled < batch_bytes_max && !at_end_;) {
        if (::poll(&readable, 1, filled == before ? static_cast<int>(wait.count()) : 0) <= 0) break;
        const auto got = ::read(file_.get(), buffer_.data() + filled, batch_bytes_max - filled);
        if (got < 0 && (errno == EINTR || errno == EAGAIN)) break;
        if (got < 0) return io_failure("read " + name(), errno);
        filled += static_cast<std::size_t>(got);
        at_end_ = got == 0;
    }
    text_ = {buffer_.data(), filled};
    return filled > before;
}

/// Reads until this many bytes follow the position. @return false if the source does not have them.
Result<bool> LineReader::need(std::size_t bytes) {
    using std::chrono::steady_clock;
    for (auto heard = steady_clock::now(); text_.size() < bytes;) {
        if (signalled()) return failure(ErrorCode::io_failed, "stopped before the end of the input");
        if (ANEL_TRY(fill(std::chrono::milliseconds{100}))) heard = steady_clock::now();
        const std::chrono::duration<double> silence = steady_clock::now() - heard;
        if (is_file_ || at_end_ || silence.count() > wanted_.silence_s) break;
    }
    return text_.size() >= bytes;
}

void LineReader::consume(std::size_t bytes, std::uint64_t lines) {
    if (bytes == 0) return;
    XXH3_64bits_update(hash_.get(), text_.data(), bytes);
    position_ = {position_.bytes + bytes, position_.lines + lines, XXH3_64bits_digest(hash_.get())};
    tail_ += text_.substr(0, bytes).substr(bytes - std::min(bytes, compared_tail_bytes));
    tail_.erase(0, tail_.size() - std::min(tail_.size(), compared_tail_bytes));
    text_.remove_prefix(bytes);
}

Result<bool> LineReader::pass(const Prefix& prefix) {
    while (position_.bytes < prefix.bytes) {
        if (!ANEL_TRY(need(1))) return false;
        consume(std::min<std::uint64_t>(text_.size(), prefix.bytes - position_.bytes), 0);
    }
    position_.lines = prefix.lines;
    return position_ == prefix;
}

/// The ledger's count ends inside this portion. Only the hash at its end is known, so all of it is compared.
Result<bool> LineReader::pass_begun(const SavedBatch& batch, std::uint64_t messages) {
    const auto bytes = batch.end.bytes - position_.bytes;
    if (!ANEL_TRY(need(bytes))) return false;
    const Hash whole{XXH3_createState(), free_hash};
    ANEL_ASSERT(whole != nullptr);
    XXH3_copyState(whole.get(), hash_.get());
    XXH3_64bits_update(whole.get(), text_.data(), bytes);
    if (XXH3_64bits_digest(whole.get()) != batch.end.hash) return false;
    const auto cut = cut_text(text_.substr(0, bytes), wanted_.separator, batch.piece_bytes, messages);
    ANEL_ASSERT(cut.messages.size() == messages);
    consume(cut.bytes, cut.lines);
    return true;
}

Result<bool> LineReader::pass_counted(const SendState& state, const CountedFile& file) {
    if (!ANEL_TRY(pass(file.head))) return false;
    if (!ANEL_TRY(pass(file.counted))) return false;
    const auto begun = state.begun_of(file.key);
    return begun == 0 ? Result<bool>{true} : pass_begun(state.batches.front(), begun);
}

Result<bool> LineReader::pass_lines(std::uint64_t lines) {
    while (position_.lines < lines) {
        if (!ANEL_TRY(need(1))) return false;
        const auto cut = cut_text(text_, wanted_.separator, text_.size(), lines - position_.lines);
        consume(position_.lines + cut.lines == lines ? cut.bytes : text_.size(), cut.lines);
    }
    return true;
}

Result<ReadLines> LineReader::give(ReadLines lines, std::size_t bytes, std::uint64_t whole_lines) {
    if (lines.messages.empty()) return lines;
    if (is_file_ && origin_ + position_.bytes + bytes > synced_) {
        synced_ = ANEL_TRY(status_of(file_.get(), name())).bytes;
        // Some file systems cannot sync, because they cannot be written.
        if (::fdatasync(file_.get()) != 0 && errno != EINVAL && errno != EROFS)
            return io_failure("sync " + name(), errno);
    }
    consume(bytes, whole_lines);
    lines.batch.end = position_;
    lines.batch.messages = lines.messages.size();
    return lines;
}

Result<ReadLines> LineReader::take(std::size_t piece_bytes) {
    auto cut = cut_text(text_, wanted_.separator, piece_bytes, UINT64_MAX);
    for (const auto before : cut.long_lines) {
        const auto line = position_.lines + before + 1;
        if (std::exchange(long_line_, line) == line) continue;
        tell_sender(fmt::format("{}: line {} is longer than a message, and is sent in pieces of {} bytes", name(), line,
                                piece_bytes));
    }
    return give({{.piece_bytes = piece_bytes}, std::move(cut.messages)}, cut.bytes, cut.lines);
}

Result<ReadLines> LineReader::take_rest(std::size_t piece_bytes) {
    ANEL_ASSERT(!text_.empty());
    ANEL_ASSERT(text_.size() <= piece_bytes);
    return give({{.piece_bytes = piece_bytes}, {text_}}, text_.size(), 0);
}

}  // namespace anel::command
