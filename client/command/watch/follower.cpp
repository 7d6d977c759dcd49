#include "client/command/watch/follower.hpp"

#include <fcntl.h>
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

bool Follower::open() {
    // The events of the folder tell when the file is created or replaced, and when it grows.
    if (!watching_) watching_ = watch_.add(folder(), IN_CREATE | IN_MOVED_TO | IN_MODIFY);
    if (series_ || plain_.valid()) return true;
    if (path_.filename() == Output::name) series_ = open_series();
    else plain_ = Descriptor{::open(path_.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!series_ && !plain_.valid()) return false;
    if (std::exchange(anew_, false)) offset_ = newest();
    return true;
}

std::optional<Follower::Series> Follower::open_series() {
    auto folders = open_folder_to_read(folder());
    if (!folders || !open_inner_folders(*folders)) return std::nullopt;
    auto output = Output::open(files_, *folders, false);
    if (!output || !*output) return std::nullopt;
    return Series{std::move(*folders), std::move(**output)};
}

std::uint64_t Follower::size() const {
    if (series_) return series_->output.size().value_or(0);
    return status_of(plain_.get(), "the file").value_or(FileStatus{}).bytes;
}

Result<std::size_t> Follower::read_file(std::span<char> into, std::uint64_t offset) {
    if (!series_) return read_at(plain_.get(), std::as_writable_bytes(into), offset, "the file");
    series_->output.forget_below(std::min(offset, newest()));
    return series_->output.read(std::as_writable_bytes(into), offset);
}

/// Whether another file has the name now. False if no file has it.
bool Follower::has_lost_its_name() const {
    const auto named = status_at(AT_FDCWD, path_.c_str());
    const auto ours = series_ ? series_->output.identity() : identity_of(plain_.get(), "the file");
    return named && ours && named->inode != ours->inode;
}

std::optional<std::uint64_t> Follower::offset_of_last_rounds(std::uint64_t rounds) {
    return command::offset_of_last_rounds(begin(), size(), rounds, [&](std::uint64_t from, std::size_t bytes) {
        std::string text(bytes, '\0');
        return read_file(text, from) == bytes ? std::optional{text} : std::nullopt;
    });
}

Result<Follower::Change> Follower::read(const std::function<bool(std::string_view)>& each) {
    if (!open()) return Change::none;
    static thread_local std::vector<char> chunk(chunk_bytes);
    while (true) {
        const auto got = ANEL_TRY(read_file(chunk, offset_));
        offset_ += got;
        if (got > 0) {
            ahead_ = false;
            if (!each({chunk.data(), got})) return Change::none;
            continue;
        }
        if (const auto first = begin(); offset_ < first) {
            missed_ += first - offset_;
            offset_ = first;
            continue;
        }
        if (offset_ < newest()) {
            return failure(ErrorCode::modified_externally,
                           fmt::format("the finished file with byte {} is missing or was cut", offset_));
        }
        if (!ahead_ && size() < offset_) {
            offset_ = newest();
            return Change::shortened;
        }
        if (!has_lost_its_name()) return Change::none;
        if (series_) {
            auto now = open_series();
            if (!now) return Change::none;
            if (now->output.newest().number != series_->output.newest().number) {
                series_->output.take(std::move(now->output));  // the output continues in a new file
                continue;
            }
        }
        series_.reset();
        plain_ = Descriptor{};
        anew_ = true;
        return Change::replaced;
    }
}

void Follower::wait(std::chrono::milliseconds timeout) {
    // Some file systems do not report what others write, so no wait may be long.
    watch_.wait(std::min(timeout, std::chrono::milliseconds{500}));
}

}  // namespace anel::command
