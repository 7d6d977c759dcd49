#include "client/command/watch/follower.hpp"

#include <fmt/format.h>
#include <sys/inotify.h>

#include <algorithm>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "client/command/watch/last_rounds.hpp"
#include "common/try.hpp"

namespace anel::command {
namespace {

constexpr std::size_t chunk_bytes = 256 * 1024;

}  // namespace

Follower::Follower(std::filesystem::path path) : path_{std::move(path)}, file_{growing_file(path_)} { watch_folder(); }

/// The events of the folder tell when the file is created or replaced, and when it grows.
void Follower::watch_folder() {
    if (watching_) return;
    const auto folder = path_.has_parent_path() ? path_.parent_path() : std::filesystem::path{"."};
    watching_ = watch_.add(folder, IN_CREATE | IN_MOVED_TO | IN_MODIFY);
}

bool Follower::open() {
    watch_folder();
    if (!file_->open()) return false;
    if (std::exchange(anew_, false)) offset_ = file_->newest();
    return true;
}

std::optional<std::uint64_t> Follower::offset_of_last_rounds(std::uint64_t rounds) const {
    // Only what is still there counts.
    const auto first = file_->begin();
    const auto read_back = [&](std::uint64_t begin, std::size_t bytes) -> std::optional<std::string> {
        std::string text(bytes, '\0');
        const auto got = file_->read(std::as_writable_bytes(std::span{text}), first + begin);
        return got == bytes ? std::optional{text} : std::nullopt;
    };
    const auto found = command::offset_of_last_rounds(size() - first, rounds, read_back);
    return found ? std::optional{first + *found} : std::nullopt;
}

Result<Follower::Change> Follower::read(const std::function<bool(std::string_view)>& each) {
    if (!open()) return Change::none;
    static thread_local std::vector<char> chunk(chunk_bytes);
    while (true) {
        const auto got = ANEL_TRY(file_->read(std::as_writable_bytes(std::span{chunk}), offset_));
        offset_ += got;
        if (got > 0) {
            ahead_ = false;
            if (!each({chunk.data(), got})) return Change::none;
            continue;
        }
        if (const auto first = file_->begin(); offset_ < first) {
            missed_ += first - offset_;
            offset_ = first;
            continue;
        }
        if (offset_ < file_->newest()) {
            return failure(ErrorCode::modified_externally,
                           fmt::format("the finished file with byte {} is missing or was cut", offset_));
        }
        if (!ahead_ && file_->size() < offset_) {
            offset_ = file_->newest();
            return Change::shortened;
        }
        switch (file_->look()) {
            case GrowingFile::Name::same: return Change::none;
            case GrowingFile::Name::goes_on: continue;
            case GrowingFile::Name::other: break;
        }
        file_->close();
        anew_ = true;
        return Change::replaced;
    }
}

void Follower::wait(std::chrono::milliseconds most) {
    // Some file systems do not report what others write, so no wait may be long.
    watch_.wait(std::min(most, std::chrono::milliseconds{500}));
}

}  // namespace anel::command
