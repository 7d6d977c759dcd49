#include "ring/services/feed/commit_thread.hpp"

#include <utility>

#include "common/try.hpp"

namespace anel {

void CommitThread::start(CommitCursor request, NameUser user) {
    thread_.submit([this, request = std::move(request), user = std::move(user)](FolderReader& reader) {
        results_.put(commit(reader, request, user));
    });
}

ReadResult<CommittedCursor> CommitThread::commit(FolderReader& reader, const CommitCursor& request,
                                                 const NameUser& user) const {
    std::unique_lock<std::mutex> claim;
    if (options_.admit_reader) claim = ANEL_TRY(options_.admit_reader(request));
    return reader.commit_cursor(request, user);
}

}  // namespace anel
