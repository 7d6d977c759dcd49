#include "features/reading/folder_source.hpp"

#include <thread>

namespace anel {

template <class Answer>
ReadResult<std::optional<Answer>> FolderSource::unless_cached(ReadResult<Answer> answer,
                                                              std::chrono::milliseconds wait) {
    // Allow enough time for stale metadata to expire. Shared file systems typically cache it for about a second.
    constexpr std::chrono::seconds cache_timeout{3};
    const auto since = std::exchange(failing_since_, std::nullopt);
    if (answer) return std::move(*answer);
    const auto now = std::chrono::steady_clock::now();
    const auto fault = answer.error().fault;
    const bool may_be_cached = fault != ReadFault::malformed && fault != ReadFault::no_ledger;
    if (!may_be_cached || !reader_.is_remote() || now > since.value_or(now) + cache_timeout)
        return forward_error(answer);
    failing_since_ = since.value_or(now);
    reader_.close();
    std::this_thread::sleep_for(wait);
    return std::nullopt;
}

ReadResult<std::optional<Bounds>> FolderSource::find(const Search& search, std::chrono::milliseconds wait) {
    return unless_cached(reader_.find(search), wait);
}

ReadResult<std::optional<ReadBatch>> FolderSource::read(const Cursor& cursor, std::size_t bytes,
                                                        std::chrono::milliseconds wait) {
    return unless_cached(read_or_wait(cursor, bytes, wait), wait);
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
