#include "client/command/line_reader.hpp"

#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <utility>

namespace anel::command {

/// @return false: `ends` was true.
bool LineReader::wait() const {
    constexpr int slice_ms = 250;
    pollfd one{file_, POLLIN, 0};
    while (!ends_()) {
        if (::poll(&one, 1, slice_ms) > 0) return true;
    }
    return false;
}

std::span<const std::string_view> LineReader::next() {
    constexpr std::size_t chunk_bytes = 64 * 1024;
    buffer_.erase(0, std::exchange(given_, 0));
    lines_.clear();
    while (lines_.empty() && wait()) {
        const auto before = buffer_.size();
        buffer_.resize(before + chunk_bytes);
        const auto got = ::read(file_, buffer_.data() + before, chunk_bytes);
        buffer_.resize(before + static_cast<std::size_t>(got > 0 ? got : 0));
        if (got < 0 && (errno == EINTR || errno == EAGAIN)) continue;
        if (got < 0) error_ = {errno, std::generic_category()};
        const std::string_view text{buffer_};
        if (got <= 0) {
            if (got == 0 && !text.empty()) lines_.push_back(text);
            given_ = text.size();
            break;
        }
        auto begin = given_;
        for (auto end = text.find('\n', before); end != std::string_view::npos; end = text.find('\n', begin)) {
            lines_.push_back(text.substr(begin, end - begin));
            begin = end + 1;
        }
        given_ = begin;
    }
    return lines_;
}

}  // namespace anel::command
