#include "client/command/watch/last_rounds.hpp"

#include <algorithm>
#include <system_error>

#include "client/command/watch/output_reader.hpp"

namespace anel::command {
namespace {

constexpr std::size_t search_bytes = 256 * 1024;

}  // namespace

std::optional<std::uint64_t> offset_of_last_rounds(std::uint64_t end, std::uint64_t rounds, const ReadBack& read) {
    const auto line = std::string{round_separator} + '\n';
    std::uint64_t found = 0;
    if (rounds == 0) return end;
    while (end > 0) {
        // Two blocks overlap by the length of a separator, so none is missed at the edge. `end` is where the next
        // separator may end.
        const auto begin = end > search_bytes ? end - search_bytes : 0;
        const auto chunk = read(begin, static_cast<std::size_t>(end - begin));
        if (!chunk) return std::nullopt;
        std::string_view text{*chunk};
        for (auto at = text.rfind(line); at != std::string_view::npos; at = text.rfind(line)) {
            const bool whole = (begin + at == 0) || (at > 0 && text[at - 1] == '\n');
            if (at == 0 && begin > 0) break;  // its line begins in the block before this one
            if (whole && ++found > rounds) return begin + at + line.size();
            text = text.substr(0, at);
        }
        if (begin == 0) return 0;
        const auto edge = begin + line.size();
        end = std::min(edge, begin + text.size());
        if (text.size() < line.size()) end = begin + text.size();
    }
    return 0;
}

}  // namespace anel::command
