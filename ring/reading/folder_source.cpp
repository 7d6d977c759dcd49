#include "ring/reading/folder_source.hpp"

#include <sys/inotify.h>

#include <thread>

namespace anel {

ReadResult<std::optional<Extent>> FolderSource::find(const Search& search, std::chrono::milliseconds) {
    return ANEL_TRY(reader_.find(search));
}

ReadResult<std::optional<Portion>> FolderSource::read(const Cursor& cursor, std::size_t bytes,
                                                      std::chrono::milliseconds wait) {
    auto portion = ANEL_TRY(reader_.read(cursor, bytes));
    if (!portion.rounds.empty()) pause_ = look_every;
    if (!portion.rounds.empty() || bytes == 0) return portion;
    await_news(wait);
    ANEL_TRY(reader_.look());
    return ANEL_TRY(reader_.read(cursor, bytes));
}

ReadResult<std::optional<Kept>> FolderSource::keep(const Keep& request, std::chrono::milliseconds) {
    return ANEL_TRY(reader_.keep(request));
}

void FolderSource::await_news(std::chrono::milliseconds wait) {
    if (!writes_) {
        writes_.emplace().add(folder_, IN_MODIFY);  // from now on; so the caller looks at once
    } else if (reader_.is_settled()) {
        pause_ = look_every;
        writes_->wait(wait);
    } else {
        // The sync may never come, if the ring was killed.
        pause_ = std::min(pause_, std::max(wait, look_every));
        std::this_thread::sleep_for(std::min(std::exchange(pause_, 2 * pause_), wait));
    }
}

}  // namespace anel
