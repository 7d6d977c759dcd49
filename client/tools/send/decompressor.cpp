#include "client/tools/send/decompressor.hpp"

#include <fmt/format.h>
#include <unistd.h>
#include <zlib.h>
#include <zstd.h>

#include <array>

#include "common/base/assert.hpp"
#include "common/base/try.hpp"
#include "common/files/files.hpp"

namespace anel::command {
namespace {

using namespace std::string_view_literals;

class Gzip final : public Decompressor {
public:
    Gzip() {
        constexpr int gzip_header = 16;
        const int made = inflateInit2_(&stream_, MAX_WBITS + gzip_header, ZLIB_VERSION, sizeof stream_);
        ANEL_ASSERT(made == Z_OK);
    }
    ~Gzip() override { inflateEnd(&stream_); }

    tl::expected<bool, std::string> step(std::span<char>& input, std::span<char>& text) override {
        stream_.next_in = reinterpret_cast<Bytef*>(input.data());
        stream_.avail_in = static_cast<uInt>(input.size());
        stream_.next_out = reinterpret_cast<Bytef*>(text.data());
        stream_.avail_out = static_cast<uInt>(text.size());
        const int status = inflate(&stream_, Z_NO_FLUSH);
        input = input.last(stream_.avail_in);
        text = text.last(stream_.avail_out);
        if (status == Z_OK || status == Z_BUF_ERROR) return false;
        if (status != Z_STREAM_END) return tl::unexpected{stream_.msg != nullptr ? stream_.msg : zError(status)};
        inflateReset(&stream_);  // a file may contain several concatenated gzip streams
        return true;
    }

private:
    z_stream stream_{};
};

class Zstd final : public Decompressor {
public:
    Zstd() { ANEL_ASSERT(context_ != nullptr); }
    ~Zstd() override { ZSTD_freeDCtx(context_); }

    tl::expected<bool, std::string> step(std::span<char>& input, std::span<char>& text) override {
        ZSTD_inBuffer from{input.data(), input.size(), 0};
        ZSTD_outBuffer to{text.data(), text.size(), 0};
        const auto status = ZSTD_decompressStream(context_, &to, &from);
        if (ZSTD_isError(status) != 0) return tl::unexpected{ZSTD_getErrorName(status)};
        input = input.subspan(from.pos);
        text = text.subspan(to.pos);
        return status == 0;
    }

private:
    ZSTD_DCtx* context_ = ZSTD_createDCtx();
};

Result<std::string> decompress_with(auto codec, const char* name, std::span<char> input, std::size_t bytes_max) {
    std::string text;
    std::array<char, 16'384> piece{};
    while (true) {
        std::span<char> left{piece};
        const auto has_ended = codec.step(input, left);
        if (!has_ended)
            return failure(ErrorCode::malformed, fmt::format("invalid {} data: {}", name, has_ended.error()));
        text.append(piece.data(), left.data());
        if (text.size() > bytes_max)
            return failure(ErrorCode::too_large,
                           fmt::format("the {} data expands beyond the limit of {} bytes", name, bytes_max));
        if (input.empty() && *has_ended) return text;
        if (input.empty() && !left.empty())
            return failure(ErrorCode::malformed, fmt::format("the {} data is cut off", name));
    }
}

/// Magic numbers of unsupported compression formats. Such files must not be sent as text.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> other_formats{{{"\xfd\x37zXZ\0"sv, "xz"},
                                                                                      {"BZh91AY&SY", "bzip2"},
                                                                                      {"\x04\x22\x4d\x18", "lz4"},
                                                                                      {"LZIP\x01", "lzip"},
                                                                                      {"PK\x03\x04", "zip"}}};

}  // namespace

Result<std::unique_ptr<Decompressor>> Decompressor::open(int file, const std::string& name) {
    std::string magic(10, '\0');
    magic.resize(ANEL_TRY(read_at(file, std::as_writable_bytes(std::span{magic}), 0, name)));
    if (magic.starts_with("BZh") && magic.size() > 3) magic[3] = '9';  // ignore the compression level
    for (const auto& [begin, format] : other_formats) {
        if (!magic.starts_with(begin)) continue;
        return failure(ErrorCode::unsupported, fmt::format("{} is compressed with {}", name, format),
                       "use gzip or zstd, or a pattern that excludes this file");
    }
    std::unique_ptr<Decompressor> opened;
    if (magic.starts_with("\x1f\x8b")) opened = std::make_unique<Gzip>();
    // The second magic number is a skippable frame, which pzstd writes first.
    else if (magic.starts_with("\x28\xb5\x2f\xfd") || magic.starts_with("\x50\x2a\x4d\x18"))
        opened = std::make_unique<Zstd>();
    else return opened;
    opened->file_ = file;
    opened->name_ = name;
    return opened;
}

Result<std::unique_ptr<Decompressor>> Decompressor::of_input(int file, const std::string& name) {
    // Files in /proc report a size of 0. Do not probe them, because reading can consume their contents.
    const auto status = status_at(file, "").value_or(FileStatus{});
    if (!status.is_regular || status.bytes == 0 || ::lseek(file, 0, SEEK_CUR) != 0) return nullptr;
    auto opened = open(file, name);
    if (opened || opened.error().code != ErrorCode::unsupported) return opened;
    return failure(ErrorCode::bad_configuration, opened.error().cause, "unpack it, and pipe the text into anel send -");
}

tl::unexpected<Error> truncated_archive(const std::string& name) {
    return failure(ErrorCode::malformed, name + " is truncated; only its complete lines were sent");
}

Result<std::size_t> Decompressor::read(std::span<char> text) {
    constexpr std::size_t input_bytes = 64 * 1024;
    buffer_.resize(input_bytes);
    auto left = text;
    while (!left.empty()) {
        if (input_.empty()) {
            input_ = std::span{buffer_}.first(
                ANEL_TRY(read_at(file_, std::as_writable_bytes(std::span{buffer_}), offset_, name_)));
            offset_ += input_.size();
        }
        if (input_.empty() && !has_more_text_) break;  // zstd fails after repeated calls without input
        const auto before = input_.size() + left.size();
        const auto has_ended = step(input_, left);
        if (!has_ended)
            return failure(ErrorCode::malformed, fmt::format("{} is damaged: {}", name_, has_ended.error()));
        has_more_text_ = left.empty();
        if (input_.size() + left.size() == before) break;
        is_complete_ = *has_ended;
    }
    return text.size() - left.size();
}

Result<std::string> decompress(Compression compression, std::span<char> input, std::size_t bytes_max) {
    return compression == Compression::gzip ? decompress_with(Gzip{}, "gzip", input, bytes_max)
                                            : decompress_with(Zstd{}, "zstd", input, bytes_max);
}

}  // namespace anel::command
