// Lets a test observe, delay or fail the file operations of one node, while other nodes run in the same process.
#pragma once

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <filesystem>
#include <memory>
#include <utility>

#include "common/files/io/env.hpp"

namespace anel::test {

using SystemCall = std::function<std::int64_t()>;
/// Replaces a file operation. It may call `make` to perform the operation. See Env::call().
using Hook = std::function<std::int64_t(const FileCall& call, const SystemCall& make)>;

/// While this object exists, its hook gets the file operations of the current thread. A ledger that is opened in the
/// meantime keeps the hook on its own threads until it is closed. Ledgers that were opened earlier do not get it there.
///
/// Intercepts nest. A hook never sees the operations that it makes itself, so it can run a rival node.
class Intercept {
public:
    explicit Intercept(Hook hook) : outer_{current} {
        static Dispatcher& dispatcher = *new Dispatcher;  // never destroyed, because any thread may be using it
        current = std::make_shared<Layer>(Layer{std::move(hook), outer_});
        set_env(&dispatcher);
    }
    Intercept(const Intercept&) = delete;
    Intercept& operator=(const Intercept&) = delete;
    ~Intercept() { current = outer_; }

private:
    struct Layer {
        Hook hook;
        std::shared_ptr<Layer> outer;
    };

    struct Dispatcher final : Env {
        std::int64_t call(const FileCall& what, const SystemCall& make) override {
            if (!current) return make();
            const Intercept restore;
            const auto layer = std::exchange(current, std::shared_ptr{current->outer});
            return layer->hook(what, [&] { return call(what, make); });
        }
        std::function<void()> start(std::function<void()> body) override {
            return Env::start([inherited = current, body = std::move(body)] {
                current = inherited;
                body();
            });
        }
    };

    Intercept() : outer_{current} {}

    static inline thread_local std::shared_ptr<Layer> current;
    std::shared_ptr<Layer> outer_;
};

/// The result of a system call that fails with this errno.
inline std::int64_t fail_with(int error) {
    errno = error;
    return -1;
}

inline std::filesystem::path path_of(int fd) {
    std::error_code ignored;
    return std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd), ignored);
}

inline bool creates_file(const FileCall& call) { return call.kind == FileCall::open && (call.flags & O_CREAT) != 0; }
inline bool reserves_space(const FileCall& call) {
    return call.kind == FileCall::reserve || call.kind == FileCall::extend;
}
/// Whether this is the sync of a segment's records, which makes rounds durable.
inline bool syncs_records(const FileCall& call) { return call.kind == FileCall::sync && call.bytes != 0; }

inline bool changes_volume(const FileCall& call) {
    for (const auto kind : {FileCall::make_folder, FileCall::write, FileCall::truncate, FileCall::sync,
                            FileCall::sync_all, FileCall::link, FileCall::unlink, FileCall::rename}) {
        if (call.kind == kind) return true;
    }
    return creates_file(call) || reserves_space(call);
}

/// Runs `action` before each operation.
inline Hook before_each(std::function<void(const FileCall&)> action) {
    return [action = std::move(action)](const FileCall& call, const SystemCall& make) {
        action(call);
        return make();
    };
}

/// Runs `action` before each operation that modifies the volume.
inline Hook before_each_change(std::function<void()> action) {
    return before_each([action = std::move(action)](const FileCall& call) {
        if (changes_volume(call)) action();
    });
}

/// Fails every operation of this kind.
inline Hook failing(FileCall::Kind kind, int error) {
    return [=](const FileCall& call, const SystemCall& make) { return call.kind == kind ? fail_with(error) : make(); };
}

/// Skips syncs and space reservations, like a disk that is always fast and never full.
inline std::int64_t quick_disk(const FileCall& call, const SystemCall& make) {
    return call.kind == FileCall::sync || reserves_space(call) ? 0 : make();
}

inline constexpr int crash_status = 77;

enum class CrashPoint { before, within_write };

/// Lets `calls` operations modify the volume, and exits the process before the next one or halfway through it.
inline Hook crash_after(int calls, CrashPoint point) {
    return before_each([left = std::make_shared<std::atomic<int>>(calls), point](const FileCall& call) {
        if (!changes_volume(call) || left->fetch_sub(1) != 0) return;
        if (call.kind == FileCall::write && point == CrashPoint::within_write) {
            static_cast<void>(!::pwrite(call.fd, call.pieces[0].iov_base, call.pieces[0].iov_len / 2, call.offset));
        }
        ::_exit(crash_status);
    });
}

}  // namespace anel::test
