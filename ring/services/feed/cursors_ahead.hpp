// A replica may end before a reader's cursor for two reasons: it is lagging, or all replicas were restored to an older
// state. Only the replicated log can tell which.
//
// For example, a reader's cursor is at sequence 50, and the folder ends at 30. The feed returns no messages, and asks
// the log for its last round. By the next request, the folder contains that round but still ends at 30. The reader
// received message 50 before the log was asked, so that message has been lost.
#pragma once

#include <functional>
#include <future>
#include <map>
#include <memory>
#include <utility>

#include "common/instant.hpp"
#include "common/reading/cursor.hpp"

namespace anel {

class CursorsAhead {
public:
    /// Asks the log for its last round, and does not wait.
    using AskLog = std::function<void(std::shared_ptr<std::promise<Round>>)>;
    explicit CursorsAhead(AskLog ask) : ask_{std::move(ask)} {}

    /// @param cursor  lies beyond the end of the folder   @param last  the last round of the folder
    /// @return false until the loss is certain
    [[nodiscard]] bool is_lost(const Cursor& cursor, Round last, Instant now);

private:
    AskLog ask_;
    /// For each sequence and hash, the log's first answer since a reader sent that cursor. Invalid until requested.
    std::map<std::pair<Sequence, std::uint64_t>, std::shared_future<Round>> shown_;
    std::shared_ptr<std::promise<Round>> asked_;  ///< kept so that a dropped request does not throw
    std::shared_future<Round> answer_;
    Instant ask_at_{};
};

}  // namespace anel
