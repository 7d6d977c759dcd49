// Where `anel read` and `anel watch` send the messages that they have selected.
#pragma once

#include <chrono>

#include "common/reading/source.hpp"

namespace anel::command {

struct Match {
    const RoundText& round;
    const ParsedMessage& message;
    LedgerId ledger;

    [[nodiscard]] Cursor cursor() const { return {ledger, message.sequence, round.hash}; }
};

/// Each sink advances the SavedPosition itself, because only the sink knows when a message has arrived. Errors end the
/// command.
class Sink {
public:
    enum class Flush { what_is_due, everything };

    Sink() = default;
    Sink(const Sink&) = delete;
    Sink& operator=(const Sink&) = delete;
    virtual ~Sink() = default;

    virtual ReadResult<void> add(const Match& match) = 0;
    /// Takes all messages of a round without parsing it. Returns false if the sink needs them one by one.
    virtual ReadResult<bool> add_whole(const RoundText& /*round*/) { return false; }
    /// Called after each read, even if it returned nothing.
    /// @param examined  every match up to here has been added
    virtual ReadResult<void> flush(const Cursor& examined, Flush what) = 0;
    /// Returns how long the next flush() can wait.
    [[nodiscard]] virtual std::chrono::milliseconds max_wait() const { return std::chrono::milliseconds::max(); }
    /// Called once the selection is complete, or an open-ended one has been stopped.
    /// @param last  the last message that the sink may show around its matches
    virtual ReadResult<void> finish(const Cursor& examined, Sequence last) = 0;
};

}  // namespace anel::command
