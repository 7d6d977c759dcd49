// A file system that crashes the process at a chosen system call, either before the call or halfway through a write.
#pragma once

#include <unistd.h>

#include <atomic>

#include "tests/unit/ledger/world/hooked_files.hpp"

namespace anel::test {

inline constexpr int died = 77;

enum class Cut { before, within_write };

/// Lets `calls` calls modify the volume, and exits the process at the next one.
class Mortal : public HookedFiles {
public:
    Mortal(int calls, Cut cut) : left_{calls}, cut_{cut} {}
    ssize_t write(int fd, const iovec* pieces, int count, off_t offset) override {
        if (last_call()) {
            if (cut_ == Cut::within_write) {
                static_cast<void>(!::pwrite(fd, pieces[0].iov_base, pieces[0].iov_len / 2, offset));
            }
            ::_exit(died);
        }
        return FileSystem::write(fd, pieces, count, offset);
    }

private:
    bool last_call() { return left_.fetch_sub(1) == 0; }
    void before_change() override {
        if (last_call()) {
            ::_exit(died);
        }
    }
    std::atomic<int> left_;
    Cut cut_;
};

}  // namespace anel::test
