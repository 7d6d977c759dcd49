// `--short`: one line per message for people, with its local time, sequence, sender and text.
#pragma once

#include "ring/tools/read/message_filter.hpp"

namespace anel::command {

class ShortRows {
public:
    /// @param filter  outlives this; its matches are highlighted if standard output is a terminal with colors
    /// @param marks_gaps  print `--` where messages are left out, as grep does between groups of context
    ShortRows(const MessageFilter& filter, bool marks_gaps);
    /// Escapes all control characters. @return false: the payload cannot be decoded, and nothing was appended
    [[nodiscard]] bool append(std::string& rows, const RoundText& round, const ParsedMessage& message);

private:
    const MessageFilter& filter_;
    bool marks_gaps_;
    bool highlights_;
    Sequence last_;
};

}  // namespace anel::command
