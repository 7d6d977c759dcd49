#include "client/command/watch/last_rounds.hpp"

#include "client/command/watch/output_reader.hpp"

namespace anel::command {
namespace {

constexpr std::size_t search_bytes = 256 * 1024;

}  // namespace

std::optional<std::uint64_t> offset_of_last_rounds(std::uint64_t first, std::uint64_t end, std::uint64_t rounds,
                                                   const ReadBack& read) {
    if (rounds == 0) return end;
    OutputReader reader;  // it gets the lines backwards, so a round of jsonl "begins" with its last line
    std::uint64_t found = 0;
    std::string text;  // what was read and not yet examined
    while (end > first) {
        const auto begin = end - first > search_bytes ? end - search_bytes : first;
        const auto chunk = read(begin, static_cast<std::size_t>(end - begin));
        if (!chunk) return std::nullopt;
        for (text.insert(0, *chunk); !text.empty();) {
            const std::string_view lines{text.data(), text.size() - 1};
            const auto at = lines.rfind('\n') + 1;
            if (at == 0 && begin > first) break;  // this line may begin in the block before
            const auto line = lines.substr(at);
            const bool ends_round =
                text.back() == '\n' && (line == round_separator || (reader.line(line) && reader.began_round()));
            if (ends_round && ++found > rounds) return begin + text.size();
            text.resize(at);
        }
        end = begin;
    }
    return first;
}

}  // namespace anel::command
