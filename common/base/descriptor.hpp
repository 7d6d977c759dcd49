// An RAII wrapper for a file descriptor.
#pragma once

#include <sys/resource.h>
#include <unistd.h>

#include <utility>

namespace anel {

/// Closes the descriptor on destruction and ignores any error. Sync important data first.
class Descriptor {
public:
    Descriptor() = default;
    /// Takes ownership of `fd`. A negative value creates an invalid descriptor.
    explicit Descriptor(int fd) : fd_{fd} {}
    Descriptor(Descriptor&& other) noexcept : fd_{std::exchange(other.fd_, -1)} {}
    Descriptor& operator=(Descriptor&& other) noexcept {
        std::swap(fd_, other.fd_);
        return *this;
    }
    ~Descriptor() {
        if (fd_ >= 0) ::close(fd_);
    }
    [[nodiscard]] int get() const { return fd_; }
    [[nodiscard]] bool valid() const { return fd_ >= 0; }

private:
    int fd_ = -1;
};

// Raises the open file limit for commands that keep many files open.

/// Raises the soft limit on open files, which is usually only 1024, to the hard limit.
inline void raise_descriptor_limit() {
    rlimit limit{};
    if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
    limit.rlim_cur = limit.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace anel
