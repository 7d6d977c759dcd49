#include "features/monitoring/output_tail.hpp"

#include <algorithm>
#include <span>

#include "common/files/io/file.hpp"

namespace anel {
namespace {

constexpr std::uint64_t tail_bytes = 16 * 1024;
constexpr std::size_t line_bytes_max = 400;
constexpr const char* ellipsis = "\u2026";

}  // namespace

std::string truncated_for_page(std::string_view text) {
    if (text.size() <= line_bytes_max) return std::string{text};
    auto end = line_bytes_max;
    // Avoid splitting a UTF-8 character.
    while (end > 0 && (static_cast<unsigned char>(text[end]) & 0xc0U) == 0x80U) --end;
    return std::string{text.substr(0, end)} + ellipsis;
}

OutputTail read_output_tail(const std::string& path, std::size_t lines_max) {
    const auto file = File::open(path).value_or(File{});
    const auto status = file.status();
    if (!status) return {};
    const auto from = status->bytes - std::min(status->bytes, tail_bytes);
    OutputTail tail{status->bytes, {}};
    std::string text(status->bytes - from, '\0');
    text.resize(file.read(std::as_writable_bytes(std::span{text}), from).value_or(0));
    // Skip the first line, which may be partial, and any unterminated line at the end.
    std::size_t at = from == 0 ? 0 : text.find('\n') + 1;
    for (auto end = text.find('\n', at); end != std::string::npos; end = text.find('\n', at)) {
        tail.lines.push_back(truncated_for_page(text.substr(at, end - at)));
        at = end + 1;
    }
    if (tail.lines.size() > lines_max) {
        tail.lines.erase(tail.lines.begin(), tail.lines.end() - static_cast<std::ptrdiff_t>(lines_max));
    }
    return tail;
}

}  // namespace anel
