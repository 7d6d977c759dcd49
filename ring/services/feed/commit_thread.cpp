#include "ring/services/feed/commit_thread.hpp"

#include <utility>

#include "common/try.hpp"

namespace anel {

void CommitThread::start(CommitCursor request, NameUser user) {
    worker_.submit(
        [this, request = std::move(request), user = std::move(user)] { results_.put(commit(request, user)); });
}

ReadResult<CommittedCursor> CommitThread::commit(const CommitCursor& request, const NameUser& user) {
    std::unique_lock<std::mutex> claim;
    if (options_.admit_reader) claim = ANEL_TRY(options_.admit_reader(request));
    return reader_.commit_cursor(request, user);
}

}  // namespace anel
