#include "programs/aneld/page/output_tail.hpp"

#include <algorithm>
#include <span>

#include "common/files/io/file.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr std::uint64_t tail_bytes_min = 16 * 1024;
constexpr std::uint64_t tail_bytes_max = 1024 * 1024;
constexpr std::size_t line_bytes_max = 400;
constexpr const char* ellipsis = "\u2026";

/// Returns the complete lines in the last `bytes` of a file. The first one has an ellipsis if it may begin earlier.
std::vector<std::string> last_lines(const File& file, std::uint64_t size, std::uint64_t bytes) {
    std::string text(std::min(size, bytes), '\0');
    text.resize(file.read(std::as_writable_bytes(std::span{text}), size - text.size()).value_or(0));
    text.erase(text.rfind('\n') + 1);
    if (size > bytes && !text.empty())
        text.replace(text.begin(), std::ranges::find_if_not(text, continues_character), ellipsis);
    return lines_for_page(text);
}

}  // namespace

std::string truncated_for_page(std::string_view text) {
    if (text.size() <= line_bytes_max) return std::string{text};
    auto end = line_bytes_max;
    // Avoid splitting a UTF-8 character.
    while (end > 0 && continues_character(text[end])) --end;
    return std::string{text.substr(0, end)} + ellipsis;
}

std::vector<std::string> lines_for_page(std::string_view text, std::size_t lines_max) {
    std::vector<std::string> lines;
    while (!text.empty() && lines.size() < lines_max) lines.push_back(truncated_for_page(take_until('\n', text)));
    return lines;
}

OutputTail read_output_tail(const std::string& path, std::size_t lines_max) {
    const auto file = File::open(path).value_or(File{});
    const auto status = file.status();
    if (!status) return {};
    OutputTail tail{status->bytes, {}};
    for (auto bytes = tail_bytes_min; bytes <= tail_bytes_max; bytes *= 4) {
        tail.lines = last_lines(file, tail.bytes, bytes);
        if (tail.lines.size() > lines_max || bytes >= tail.bytes) break;
    }
    if (tail.lines.size() > lines_max) {
        tail.lines.erase(tail.lines.begin(), tail.lines.end() - static_cast<std::ptrdiff_t>(lines_max));
    }
    return tail;
}

}  // namespace anel
