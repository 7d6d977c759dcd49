#include "store/read/folder_source.hpp"

#include <poll.h>
#include <sys/inotify.h>

#include <thread>

#include "common/files/data_folder/folders.hpp"
#include "common/files/io/folder.hpp"

namespace anel {

RoundWatch::RoundWatch(const std::filesystem::path& folder) : file_{folder / ledger_folder / "ledger"} {}

void RoundWatch::rearm() {
    watch_.clear();
    // Add the watch again each time, because a restore or repair may have replaced the file.
    is_armed_ = watch_file(watch_, file_, IN_ACCESS);
    armed_at_ = std::chrono::steady_clock::now();
}

void RoundWatch::wait(std::chrono::milliseconds timeout) const {
    if (timeout.count() == 0) return;
    std::this_thread::sleep_until(armed_at_ + refresh_interval_min);
    pollfd events{descriptor(), POLLIN, 0};
    ::poll(&events, 1, static_cast<int>((is_armed_ ? timeout : std::min(timeout, poll_interval)).count()));
}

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
