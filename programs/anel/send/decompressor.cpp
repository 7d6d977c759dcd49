#include "programs/anel/send/decompressor.hpp"

#include <zlib.h>
#include <zstd.h>

#include <algorithm>
#include <array>
#include <format>
#include <functional>

#include "common/base/assert.hpp"
#include "common/base/try.hpp"

namespace anel::command {
namespace {

class Gzip final : public Decompressor {
public:
    Gzip() {
        constexpr int gzip_header = 16;
        const int made = inflateInit2_(&stream_, MAX_WBITS + gzip_header, ZLIB_VERSION, sizeof stream_);
        ANEL_ASSERT(made == Z_OK);
    }
    ~Gzip() override { inflateEnd(&stream_); }

    std::expected<bool, std::string> step(std::span<char>& input, std::span<char>& text) override {
        stream_.next_in = reinterpret_cast<Bytef*>(input.data());
        stream_.avail_in = static_cast<uInt>(input.size());
        stream_.next_out = reinterpret_cast<Bytef*>(text.data());
        stream_.avail_out = static_cast<uInt>(text.size());
        const int status = inflate(&stream_, Z_NO_FLUSH);
        input = input.last(stream_.avail_in);
        text = text.last(stream_.avail_out);
        if (status == Z_OK || status == Z_BUF_ERROR) return false;
        if (status != Z_STREAM_END) return std::unexpected{stream_.msg != nullptr ? stream_.msg : zError(status)};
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

    std::expected<bool, std::string> step(std::span<char>& input, std::span<char>& text) override {
        ZSTD_inBuffer from{input.data(), input.size(), 0};
        ZSTD_outBuffer to{text.data(), text.size(), 0};
        const auto status = ZSTD_decompressStream(context_, &to, &from);
        if (ZSTD_isError(status) != 0) return std::unexpected{ZSTD_getErrorName(status)};
        input = input.subspan(from.pos);
        text = text.subspan(to.pos);
        return status == 0;
    }

private:
    ZSTD_DCtx* context_ = ZSTD_createDCtx();
};

}  // namespace

std::unique_ptr<Decompressor> Decompressor::make(Compression compression) {
    if (compression == Compression::gzip) return std::make_unique<Gzip>();
    return std::make_unique<Zstd>();
}

std::expected<void, std::string> Decompressor::run(std::span<char>& input, std::span<char>& text) {
    while (!text.empty()) {
        if (is_complete_) input = {std::ranges::find_if(input, std::identity{}), input.end()};
        if (input.empty() && !has_more_text_) break;  // zstd fails after repeated calls without input
        const auto before = input.size() + text.size();
        const bool has_ended = ANEL_TRY(step(input, text));
        has_more_text_ = text.empty() && !has_ended;
        if (input.size() + text.size() == before && !has_ended) break;
        is_complete_ = has_ended;
    }
    return {};
}

Result<std::string> decompress(Compression compression, std::span<char> input, std::size_t bytes_max) {
    const auto* name = compression == Compression::gzip ? "gzip" : "zstd";
    const auto codec = Decompressor::make(compression);
    std::string text;
    std::array<char, 16'384> piece{};
    for (std::span<char> left; left.empty();) {
        left = piece;
        if (const auto done = codec->run(input, left); !done)
            return failure(ErrorCode::malformed, std::format("invalid {} data: {}", name, done.error()));
        text.append(piece.data(), left.data());
        if (text.size() > bytes_max) {
            return failure(ErrorCode::too_large,
                           std::format("the {} data expands beyond the limit of {} bytes", name, bytes_max));
        }
    }
    if (!codec->is_complete()) return failure(ErrorCode::malformed, std::format("the {} data is cut off", name));
    return text;
}

}  // namespace anel::command
