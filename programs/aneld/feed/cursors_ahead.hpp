// A reader's cursor can be past the end of this replica for two reasons: the replica is lagging, or all replicas were
// restored to an older state. This class queries the replicated log to distinguish the two cases.
//
// For example, a reader's cursor is at sequence 50, and the replica ends at 30. The feed returns no messages, and asks
// the log for its last round. By the next request, the replica contains that round but still ends at 30. Message 50
// existed before the query, so the replica would contain it by now if it were still in the log. The message has
// therefore been lost.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <utility>

#include "common/base/instant.hpp"
#include "common/reading/cursor.hpp"

namespace anel {

class CursorsAhead {
public:
    /// Asynchronously queries the replicated log for its last round.
    using AskLog = std::function<void(std::shared_ptr<std::promise<Round>>)>;
    explicit CursorsAhead(AskLog ask) : ask_{std::move(ask)} {}

    /// Whether the message at `cursor` is known to be lost. Returns false while the outcome is uncertain.
    /// @param cursor  a position past the end of the folder
    /// @param last  the folder's last round
    [[nodiscard]] bool is_lost(const Cursor& cursor, Round last, Instant now);

private:
    AskLog ask_;
    /// Maps each cursor (sequence and hash) to the result of the first log query made after that cursor was received.
    /// The future is invalid until the query is sent.
    std::map<std::pair<Sequence, std::uint64_t>, std::shared_future<Round>> shown_;
    std::shared_ptr<std::promise<Round>> asked_;  ///< kept alive to avoid a broken_promise exception
    std::shared_future<Round> answer_;
    Instant ask_at_{};
};

}  // namespace anel
