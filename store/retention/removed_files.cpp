#include "store/retention/removed_files.hpp"

#include <sys/inotify.h>

#include <format>

#include "ring/ledger/output/output_file.hpp"

namespace anel {

Result<bool> RemovedFiles::remove(const Folder& folder, const std::string& name) {
    const auto status = rotated_number(name) ? folder.find(name) : std::nullopt;
    // Watch the file to find out when the kernel frees its space. Skip files with another hard link, because someone is
    // keeping them on purpose.
    int watch = -1;
    if (status && status->link_count == 1) {
        if (!watch_) watch_.emplace();
        watch = ::inotify_add_watch(watch_->descriptor(), std::format("{}/{}", folder.stable_path(), name).c_str(),
                                    IN_DELETE_SELF | IN_DONT_FOLLOW);
    }
    auto result = folder.remove(name);
    if (result == true && watch >= 0) held_[watch] = {status->bytes, env().now()};
    return result;
}

std::uint64_t RemovedFiles::bytes_held(Env::Time removed_before) {
    // Events for a watched file carry no name, so each read returns exactly one event.
    for (inotify_event event{}; watch_ && ::read(watch_->descriptor(), &event, sizeof event) > 0;) {
        if ((event.mask & IN_Q_OVERFLOW) != 0) held_.clear();
        held_.erase(event.wd);
    }
    std::uint64_t bytes = 0;
    for (const auto& [watch, file] : held_) bytes += file.at < removed_before ? file.bytes : 0;
    return bytes;
}

}  // namespace anel
