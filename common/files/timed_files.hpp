// A FileSystem that reports its slow syncs.
#pragma once

#include <cerrno>
#include <functional>

#include "common/base/instant.hpp"
#include "common/base/slow_sync.hpp"
#include "common/files/files.hpp"

namespace anel {

class TimedFiles final : public FileSystem {
public:
    /// @param report  called on the syncing thread with the duration of each sync that takes 100 ms or more
    explicit TimedFiles(std::function<void(Duration)> report) : report_{std::move(report)} {}

    int fdatasync(int fd) override {
        return timed([&] { return FileSystem::fdatasync(fd); });
    }
    int sync_tail(int fd, const MappedTail& tail) override {
        return timed([&] { return FileSystem::sync_tail(fd, tail); });
    }
    int fsync(int fd) override {
        return timed([&] { return FileSystem::fsync(fd); });
    }

private:
    int timed(const auto& sync) {
        const auto begun = env().now();
        const int result = sync();
        const int error = errno;
        const auto took = std::chrono::duration_cast<Duration>(env().now() - begun);
        if (took >= slow_sync_threshold) report_(took);
        errno = error;
        return result;
    }

    std::function<void(Duration)> report_;
};

}  // namespace anel
