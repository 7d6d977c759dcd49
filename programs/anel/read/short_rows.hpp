// `--short`: one human-readable line per message, with its local time, sequence, sender and text.
#pragma once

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

}  // namespace anel::command
