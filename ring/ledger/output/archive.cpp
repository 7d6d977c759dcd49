#include "ring/ledger/output/archive.hpp"

#include <zstd.h>

#include <algorithm>
#include <array>
#include <iterator>

#include "common/base/assert.hpp"
#include "common/files/io/bytes.hpp"

namespace anel {
namespace {

constexpr std::uint32_t seek_frame_magic = 0x184D2A5E;
constexpr std::uint32_t seek_footer_magic = 0x8F92EAB1;
constexpr std::uint64_t seek_header_bytes = 8;
constexpr std::uint64_t seek_footer_bytes = 9;
constexpr std::uint8_t seek_has_checksums = 0x80;  ///< set by other tools that add a checksum to each entry

std::span<std::byte> writable_bytes_of(std::string& text) { return std::as_writable_bytes(std::span{text}); }

}  // namespace

void FreeZstd::operator()(ZSTD_CCtx* context) const { ZSTD_freeCCtx(context); }
void FreeZstd::operator()(ZSTD_DCtx* context) const { ZSTD_freeDCtx(context); }

ArchiveEncoder::ArchiveEncoder() : context_{ZSTD_createCCtx()}, frame_(ZSTD_compressBound(archive_frame_bytes), '\0') {
    ANEL_ASSERT(context_ != nullptr);
    ZSTD_CCtx_setParameter(context_.get(), ZSTD_c_checksumFlag, 1);
}

Result<BytesView> ArchiveEncoder::frame(BytesView text) {
    ANEL_ASSERT(text.size() <= archive_frame_bytes);
    const auto bytes = ZSTD_compress2(context_.get(), frame_.data(), frame_.size(), text.data(), text.size());
    if (ZSTD_isError(bytes) != 0) {
        return failure(ErrorCode::io_failed, std::string{"cannot compress: "} + ZSTD_getErrorName(bytes));
    }
    sizes_.push_back(static_cast<std::uint32_t>(bytes));
    sizes_.push_back(static_cast<std::uint32_t>(text.size()));
    return as_bytes(frame_).first(bytes);
}

Bytes ArchiveEncoder::table() const {
    Bytes bytes;
    ByteWriter out{bytes};
    out.number(seek_frame_magic);
    out.number(static_cast<std::uint32_t>(sizes_.size() * sizeof(std::uint32_t) + seek_footer_bytes));
    for (const auto size : sizes_) out.number(size);
    out.number(static_cast<std::uint32_t>(sizes_.size() / 2));
    out.number(std::uint8_t{0});
    out.number(seek_footer_magic);
    return bytes;
}

Result<ArchiveReader> ArchiveReader::open(const File& handle, std::uint64_t text_bytes) {
    ArchiveReader reader;
    reader.file_bytes_ = ANEL_TRY(handle.status()).bytes;
    reader.text_bytes_ = text_bytes;
    reader.context_.reset(ZSTD_createDCtx());
    ANEL_ASSERT(reader.context_ != nullptr);
    ANEL_TRY(reader.read_table(handle));
    return reader;
}

Result<void> ArchiveReader::read_table(const File& handle) {
    std::array<std::byte, seek_footer_bytes> last{};
    if (file_bytes_ < last.size()) return {};
    ANEL_TRY(handle.read(last, file_bytes_ - last.size()));
    ByteReader footer{last};
    const std::uint64_t frames = footer.number<std::uint32_t>();
    const bool has_checksums = (footer.number<std::uint8_t>() & seek_has_checksums) != 0;
    const std::uint64_t table_bytes = seek_header_bytes + frames * (has_checksums ? 12 : 8) + seek_footer_bytes;
    if (footer.number<std::uint32_t>() != seek_footer_magic || table_bytes > file_bytes_) return {};
    if (frames > text_bytes_ / 1024 + 1) return {};  // a corrupt count must not exhaust memory

    std::string bytes(table_bytes, '\0');
    ANEL_TRY(handle.read(writable_bytes_of(bytes), file_bytes_ - table_bytes));
    ByteReader table{as_bytes(bytes)};
    if (table.number<std::uint32_t>() != seek_frame_magic) return {};
    if (table.number<std::uint32_t>() != table_bytes - seek_header_bytes) return {};
    std::vector<Start> starts{Start{}};
    Start next;
    for (std::uint64_t frame = 0; frame < frames; ++frame) {
        // A frame that the table lists as empty could still contain text, which `zstdcat` would print. Do not add a
        // seek point right after such a frame, or `anel verify` could miss that text.
        if (next.in_text > starts.back().in_text && next.in_text < text_bytes_) starts.push_back(next);
        const auto frame_bytes = table.number<std::uint32_t>();
        if (frame_bytes == 0) return {};
        next.in_file += frame_bytes;
        next.in_text += table.number<std::uint32_t>();
        if (has_checksums) table.number<std::uint32_t>();
    }
    has_table_ = next.in_file == file_bytes_ - table_bytes && next.in_text == text_bytes_;
    if (has_table_) starts_ = std::move(starts);
    return {};
}

void ArchiveReader::restart(const Start& start) {
    ZSTD_DCtx_reset(context_.get(), ZSTD_reset_session_only);
    stream_ = Stream::open;
    in_file_ = start.in_file;
    text_begin_ = start.in_text;
    text_.clear();
}

Result<void> ArchiveReader::unpack_piece(const File& handle) {
    const std::size_t before = text_.size();
    text_.resize(before + archive_frame_bytes + 1);  // the extra byte makes zstd read the frame's checksum
    ZSTD_outBuffer out{text_.data(), text_.size(), before};
    input_.resize(64 * 1024);
    const auto next = std::ranges::upper_bound(starts_, in_file_, {}, &Start::in_file);
    // Frame boundaries must match the seek table. Otherwise, a reader that seeks would see different text from zstdcat.
    const auto misses_next = [&](bool ends_frame) {
        if (next == starts_.end()) return false;
        const std::uint64_t in_text = text_begin_ + out.pos;
        if (in_file_ < next->in_file) return in_text > next->in_text;
        return in_file_ > next->in_file || in_text != next->in_text || !ends_frame;
    };
    for (bool is_done = false; !is_done;) {
        const auto got = handle.read(writable_bytes_of(input_), in_file_);
        if (!got) {
            restart({});
            return std::unexpected{got.error()};
        }
        ZSTD_inBuffer in{input_.data(), *got, 0};
        const std::size_t left = ZSTD_decompressStream(context_.get(), &out, &in);
        in_file_ += in.pos;
        const bool is_wrong = ZSTD_isError(left) != 0 || misses_next(left == 0);
        if (is_wrong) out.pos = before;
        is_done = left == 0 || out.pos == out.size;
        if (left == 0 && in_file_ >= file_bytes_) stream_ = Stream::ended;
        if (is_wrong || (!is_done && *got == 0)) {
            stream_ = Stream::damaged;
            has_met_damage_ = is_done = true;
        }
    }
    text_.resize(out.pos);
    return {};
}

Result<bool> ArchiveReader::reach(const File& handle, std::uint64_t offset, std::uint64_t keep) {
    const Start& start = *std::prev(std::ranges::upper_bound(starts_, offset, {}, &Start::in_text));
    if (offset < text_begin_ || start.in_text > position()) restart(start);
    while (offset >= position() && stream_ == Stream::open) {
        const std::uint64_t begin = std::clamp(keep, text_begin_, position());
        text_.erase(0, begin - text_begin_);
        text_begin_ = begin;
        ANEL_TRY(unpack_piece(handle));
    }
    return offset < position();
}

Result<std::size_t> ArchiveReader::read(const File& handle, std::span<std::byte> into, std::uint64_t offset) {
    std::size_t done = 0;
    while (done < into.size()) {
        const std::uint64_t at = offset + done;
        if (!ANEL_TRY(reach(handle, at, offset))) break;
        done += text_.copy(reinterpret_cast<char*>(into.data()) + done, into.size() - done, at - text_begin_);
    }
    return done;
}

Result<ArchiveEnd> ArchiveReader::end(const File& handle) {
    if (!end_) {
        ANEL_TRY(reach(handle, text_bytes_, text_bytes_));
        end_ = ArchiveEnd{.text_bytes = position(), .is_clean = stream_ == Stream::ended, .has_table = has_table_};
    }
    return *end_;
}

Result<bool> ArchiveReader::is_complete(const File& handle) {
    const auto found = ANEL_TRY(end(handle));
    return found.is_clean && found.text_bytes == text_bytes_;
}

}  // namespace anel
