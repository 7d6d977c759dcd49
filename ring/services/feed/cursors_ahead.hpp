// A copy of a replicated ledger may end before a reader's cursor for two reasons: it is behind, or all copies went back
// to an older state. Only the log can tell which.
//
// For example, a reader shows sequence 50, and the folder ends with 30. The feed answers "nothing new", and asks the
// log for its last round. When the reader comes again, the folder has that round and still ends with 30. The reader had
// message 50 before the question was asked, so that message is lost.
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
    /// For each sequence and hash, the answer to the first question after it was shown; invalid: none was asked yet.
    std::map<std::pair<Sequence, std::uint64_t>, std::shared_future<Round>> shown_;
    std::shared_ptr<std::promise<Round>> asked_;  ///< held, so that a dropped question causes no exception
    std::shared_future<Round> answer_;
    Instant ask_at_{};
};

}  // namespace anel
