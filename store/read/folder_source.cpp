#include "store/read/folder_source.hpp"

namespace anel {

template <class Answer>
ReadResult<std::optional<Answer>> FolderSource::mark_if_stale(ReadResult<Answer> answer) {
    if (answer) return std::move(*answer);
    auto& error = answer.error();
    error.may_be_stale =
        error.fault != ReadFault::malformed && error.fault != ReadFault::no_ledger && reader_.is_remote();
    if (error.may_be_stale) reader_.close();
    return forward_error(answer);
}

ReadResult<std::optional<Bounds>> FolderSource::find(const Search& search, std::chrono::milliseconds) {
    return mark_if_stale(reader_.find(search));
}

ReadResult<std::optional<ReadBatch>> FolderSource::read(const Cursor& cursor, std::size_t bytes,
                                                        std::chrono::milliseconds wait) {
    return mark_if_stale(read_or_wait(cursor, bytes, wait));
}

ReadResult<ReadBatch> FolderSource::read_or_wait(const Cursor& cursor, std::size_t bytes,
                                                 std::chrono::milliseconds wait) {
    auto batch = ANEL_TRY(reader_.read(cursor, bytes));
    if (!batch.rounds.empty() || bytes == 0) return batch;
    if (watch_) watch_->wait(wait);
    else watch_.emplace(folder_);  // do not wait, because a new watch has missed any earlier notifications
    watch_->rearm();
    ANEL_TRY(reader_.refresh());
    return reader_.read(cursor, bytes);
}

ReadResult<std::optional<CommittedCursor>> FolderSource::commit_cursor(const CommitCursor& request,
                                                                       std::chrono::milliseconds) {
    return ANEL_TRY(reader_.commit_cursor(request));
}

}  // namespace anel
