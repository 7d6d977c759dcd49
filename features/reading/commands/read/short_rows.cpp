#include "features/reading/commands/read/short_rows.hpp"

#include <fmt/format.h>

#include "common/cli/console.hpp"
#include "features/reading/commands/time_text.hpp"

namespace anel::command {

bool ShortRows::append(std::string& rows, const RoundText& round, const ParsedMessage& message) {
    const auto payload = message.payload();
    if (!payload) return false;
    if (marks_gaps_ && last_ != Sequence{} && last_.next() != message.sequence) rows += "--\n";
    last_ = message.sequence;
    rows +=
        fmt::format("{} {} {}: ", local_time_text(round.wall_us), message.sequence.value,
                    message.client ? printable(message.client->client_id) : fmt::format("node {}", message.node.value));
    const auto is_match = highlights_ ? filter_.matches_in(*payload) : std::vector<bool>{};
    std::size_t begin = 0;
    for (std::size_t end = 1; end <= is_match.size(); ++end) {
        if (end < is_match.size() && is_match[end] == is_match[begin]) continue;
        const auto part = printable(payload->substr(begin, end - begin));
        rows += is_match[begin] ? fmt::format("\x1b[1;31m{}\x1b[m", part) : part;
        begin = end;
    }
    rows.append(printable(payload->substr(begin))) += '\n';
    return true;
}

}  // namespace anel::command
