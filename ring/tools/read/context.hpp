// `-A`, `-B` and `-C`: fetches the messages around matches. It reads from a separate source, so the search can still
// use the index.
#pragma once

#include <functional>
#include <memory>

#include "common/reading/source.hpp"

namespace anel::command {

class MatchContext {
public:
    /// Prints consecutive messages, and returns false to stop. It is also called with no messages while the source is
    /// idle.
    using Print = std::function<ReadResult<bool>(const RoundText&)>;

    /// @param waits  whether to wait for unreachable feeds
    MatchContext(std::unique_ptr<MessageSource> source, std::uint64_t before, std::uint64_t after, bool waits)
        : source_{std::move(source)}, before_{before}, after_{after}, waits_{waits} {}

    /// Prints the context between the previous match and this one. The caller prints the match itself.
    [[nodiscard]] ReadResult<void> lead_to(const Cursor& match, const Print& print);
    /// Prints the context after the previous match, up to `last`. Waits for messages that have not arrived yet.
    [[nodiscard]] ReadResult<void> follow_up_to(Sequence last, const Print& print);

private:
    [[nodiscard]] ReadResult<void> print_up_to(Sequence last, const Print& print);

    std::unique_ptr<MessageSource> source_;
    std::uint64_t before_;
    std::uint64_t after_;
    bool waits_;
    Cursor printed_;  ///< the position after the last printed message
    Sequence owed_;   ///< the end of the previous match's context
};

}  // namespace anel::command
