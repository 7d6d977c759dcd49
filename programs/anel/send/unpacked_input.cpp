#include "programs/anel/send/unpacked_input.hpp"

#include <poll.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>

#include "common/base/try.hpp"
#include "common/files/io/folder.hpp"
#include "programs/anel/send/input_format.hpp"

namespace anel::command {
namespace {

constexpr std::size_t input_bytes = 64 * 1024;

std::unique_ptr<Decompressor> codec_for(const std::optional<InputFormat>& format) {
    if (format && format->kind == InputFormat::Kind::gzip) return Decompressor::make(Compression::gzip);
    if (format && format->kind == InputFormat::Kind::zstd) return Decompressor::make(Compression::zstd);
    return nullptr;
}

}  // namespace

Result<std::unique_ptr<UnpackedInput>> UnpackedInput::of_archive(const File& file, const std::string& name) {
    std::string magic(magic_bytes_max, '\0');
    magic.resize(ANEL_TRY(file.read(std::as_writable_bytes(std::span{magic}), 0)));
    const auto format = format_of(magic);
    if (format && format->kind == InputFormat::Kind::other_compression) {
        return failure(ErrorCode::unsupported, std::format("{} is compressed with {}", name, format->name),
                       "use gzip or zstd, or a pattern that excludes this file");
    }
    auto codec = codec_for(format);
    if (!codec) return nullptr;
    std::unique_ptr<UnpackedInput> input{new UnpackedInput{file, name}};
    input->codec_ = std::move(codec);
    input->offset_ = 0;
    return input;
}

Result<std::unique_ptr<UnpackedInput>> UnpackedInput::of_input(const File& file, const std::string& name,
                                                               bool is_text) {
    // Files in /proc report a size of 0. Treat them like streams, because reading can consume their contents.
    const auto status = file.status().value_or(FileStatus{});
    const bool is_whole_file = status.is_regular() && status.bytes > 0 && ::lseek(file.fd(), 0, SEEK_CUR) == 0;
    auto archive = is_whole_file ? of_archive(file, name) : nullptr;
    if (!archive && archive.error().code == ErrorCode::unsupported)
        return failure(ErrorCode::bad_configuration, archive.error().cause,
                       "unpack it, and pipe the text into anel send -");
    if (!archive || *archive) return archive;
    std::unique_ptr<UnpackedInput> input{new UnpackedInput{file, name}};
    input->must_probe_ = is_text && !is_whole_file;
    return input;
}

Result<std::size_t> UnpackedInput::read_raw(std::span<char> bytes, std::chrono::milliseconds wait) {
    if (offset_) {
        const auto got = ANEL_TRY(file_.read(std::as_writable_bytes(bytes), *offset_));
        *offset_ += got;
        has_ended_ = got == 0;
        return got;
    }
    pollfd readable{file_.fd(), POLLIN, 0};
    if (has_ended_ || ::poll(&readable, 1, static_cast<int>(wait.count())) <= 0) return 0;
    const auto got = ::read(file_.fd(), bytes.data(), bytes.size());
    if (got < 0 && (errno == EINTR || errno == EAGAIN)) return 0;
    if (got < 0) return io_failure(std::format("read {} to its end", name_), errno);
    has_ended_ = got == 0;
    return static_cast<std::size_t>(got);
}

Result<bool> UnpackedInput::probe(std::chrono::milliseconds wait) {
    constexpr std::size_t decisive_bytes = 4;
    buffer_.resize(input_bytes);
    const auto room = std::span{buffer_}.subspan(input_.size());
    input_ = std::span{buffer_}.first(input_.size() + ANEL_TRY(read_raw(room, wait)));
    const std::string_view beginning{input_.data(), input_.size()};
    // A short first line must not wait for the second.
    if (beginning.size() < decisive_bytes && beginning.find('\n') == std::string_view::npos && !has_ended_)
        return false;
    codec_ = codec_for(format_of(beginning));
    must_probe_ = false;
    return true;
}

Result<std::size_t> UnpackedInput::read(std::span<char> text, std::chrono::milliseconds wait) {
    if (must_probe_ && !ANEL_TRY(probe(std::exchange(wait, {})))) return 0;
    auto left = text;
    // A stream may have endless padding, and the caller must still get to check for signals.
    for (std::size_t reads = 0; offset_ || reads < 64; ++reads) {
        if (!codec_) {
            const auto count = std::min(input_.size(), left.size());
            std::ranges::copy(input_.first(count), left.begin());
            std::tie(input_, left) = std::pair{input_.subspan(count), left.subspan(count)};
        } else if (const auto done = codec_->run(input_, left); !done) {
            return failure(ErrorCode::malformed, std::format("{} is damaged: {}", name_, done.error()));
        }
        if (left.empty()) break;
        if (codec_) buffer_.resize(input_bytes);
        const auto room = codec_ ? std::span{buffer_} : left;
        const auto got = ANEL_TRY(read_raw(room, left.size() == text.size() ? wait : std::chrono::milliseconds{}));
        if (codec_) input_ = room.first(got);
        else left = left.subspan(got);
        if (got == 0) break;
    }
    at_end_ = has_ended_ && input_.empty() && !left.empty();
    return text.size() - left.size();
}

std::unexpected<Error> truncated_archive(const std::string& name) {
    return failure(ErrorCode::malformed, name + " is truncated; only its complete lines were sent");
}

Result<std::string_view> TextInput::read(std::chrono::milliseconds wait) {
    if (input_->at_end()) {
        if (input_->is_partial_archive()) return truncated_archive(name_);
        if (utf16_ && !utf16_->is_complete()) return invalid_utf16(name_);
        at_end_ = true;
        return "";
    }
    const auto got = ANEL_TRY(input_->read(std::span{chunk_}.subspan(held_bytes_), wait));
    std::string_view text{chunk_.data(), std::exchange(held_bytes_, 0) + got};
    const bool is_first = !has_begun_;
    if (is_first) {
        // No line can be sent before its end has arrived, so waiting for that delays nothing.
        if (text.size() < magic_bytes_max && text.find('\n') == std::string_view::npos && !input_->at_end()) {
            held_bytes_ = text.size();
            return "";
        }
        has_begun_ = true;
        if (const auto format = format_of(text); format && format->kind == InputFormat::Kind::utf16)
            utf16_ = Utf16Decoder::for_input(text);
        else if (const auto checked = check_is_text(text, name_); !checked)
            return failure(ErrorCode::bad_configuration, checked.error().message());
    }
    if (utf16_) {
        converted_.clear();
        if (!utf16_->append(converted_, text)) return invalid_utf16(name_);
        text = converted_;
    }
    return is_first ? without_utf8_mark(text) : text;
}

}  // namespace anel::command
