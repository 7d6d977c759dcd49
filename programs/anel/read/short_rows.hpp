// `--short`: one human-readable line per message, with its local time, sequence, sender and text.
#pragma once

#include <format>
#include <utility>
#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "programs/anel/support/time_text.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/search/message_filter.hpp"

namespace anel::command {

class ShortRows {
public:
    /// @param filter  must outlive this object
    /// @param marks_gaps  print `--` where messages are left out, as grep does between groups of context
    /// @param highlights  show the filter's matches in color
    ShortRows(const MessageFilter& filter, bool marks_gaps, bool highlights)
        : filter_{filter}, marks_gaps_{marks_gaps}, highlights_{highlights} {}
    /// Escapes all control characters. Returns false and appends nothing if the payload cannot be decoded.
    [[nodiscard]] bool append(std::string& rows, const RoundText& round, const ParsedMessage& message);

private:
    const MessageFilter& filter_;
    bool marks_gaps_;
    bool highlights_;
    Sequence last_;
    std::optional<WallTime> second_;  ///< the one that `time_` shows
    std::string time_;
};

inline bool ShortRows::append(std::string& rows, const RoundText& round, const ParsedMessage& message) {
    const auto payload = message.payload();
    if (!payload) return false;
    if (marks_gaps_ && last_ != Sequence{} && last_.next() != message.sequence) rows += "--\n";
    last_ = message.sequence;
    const WallTime second = round.wall_us / 1'000'000;
    if (std::exchange(second_, second) != second) time_ = local_time_text(round.wall_us) + ' ';
    append_parts(rows.append(time_), message.sequence.value, " ");
    if (message.client) append_printable(rows, message.client->client_id);
    else append_parts(rows, "node ", message.node.value);
    rows += ": ";
    const auto is_match = highlights_ ? filter_.matches_in(*payload) : std::vector<bool>{};
    std::size_t begin = 0;
    for (std::size_t end = 1; end <= is_match.size(); ++end) {
        if (end < is_match.size() && is_match[end] == is_match[begin]) continue;
        const auto part = printable(payload->substr(begin, end - begin));
        rows += is_match[begin] ? std::format("\x1b[1;31m{}\x1b[m", part) : part;
        begin = end;
    }
    append_printable(rows, payload->substr(begin));
    rows += '\n';
    return true;
}

}  // namespace anel::command
