// Fetches the messages before and after each match, for `-A`, `-B` and `-C`. It uses its own MessageSource, so that the
// main search can still use the word index to skip messages.
#pragma once

#include <functional>
#include <memory>

#include "common/reading/source.hpp"

namespace anel::command {

/// All functions can fail like MessageSource::read(), or with an error of `print`.
class MatchContext {
public:
    /// Prints consecutive messages. It is also called with an empty round before each read, so that it can end a long
    /// wait with an error.
    using Print = std::function<ReadResult<void>(const RoundText&, LedgerId)>;

    MatchContext(std::unique_ptr<MessageSource> source, std::uint64_t before, std::uint64_t after)
        : source_{std::move(source)}, before_{before}, after_{after} {}

    /// Prints the context between the previous match and this one. The caller prints the match itself.
    ReadResult<void> print_before(const Cursor& match, const Print& print);
    /// Prints the context after the previous match, up to `last`. Waits for messages that have not arrived yet.
    ReadResult<void> print_after(Sequence last, const Print& print);

private:
    ReadResult<void> print_up_to(Sequence last, const Print& print);

    std::unique_ptr<MessageSource> source_;
    std::uint64_t before_;
    std::uint64_t after_;
    Cursor printed_;        ///< the position after the last printed message
    Sequence context_end_;  ///< the end of the previous match's context
};

}  // namespace anel::command
