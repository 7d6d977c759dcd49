// `-A`, `-B` and `-C`: fetches the messages around matches. It has its own source, so the search can still use the index.
#pragma once

#include <functional>
#include <memory>

#include "common/reading/source.hpp"

namespace anel::command {

class MatchContext {
public:
    /// Prints messages in a row. It is also called with none while the source is silent. @return false to stop
    using Print = std::function<ReadResult<bool>(const RoundText&)>;

    /// @param waits  for feeds that are unreachable
    MatchContext(std::unique_ptr<MessageSource> source, std::uint64_t before, std::uint64_t after, bool waits)
        : source_{std::move(source)}, before_{before}, after_{after}, waits_{waits} {}

    /// Prints what belongs between the previous match and this one, which the caller then prints.
    [[nodiscard]] ReadResult<void> lead_to(const Cursor& match, const Print& print);
    /// Prints what follows the previous match, up to this message at most. It waits for those that are not there yet.
    [[nodiscard]] ReadResult<void> follow_up_to(Sequence last, const Print& print);

private:
    [[nodiscard]] ReadResult<void> print_up_to(Sequence last, const Print& print);

    std::unique_ptr<MessageSource> source_;
    std::uint64_t before_;
    std::uint64_t after_;
    bool waits_;
    Cursor printed_;  ///< after the last message that was printed
    Sequence owed_;   ///< the end of the previous match's context
};

}  // namespace anel::command
