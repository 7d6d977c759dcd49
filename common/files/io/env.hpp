// All of the ledger's side effects go through this interface: file operations, mapped counters, threads, waiting, time
// and randomness. This lets the simulator run the production ledger and stop it at any point (docs/internals/decisions/0039).
// leveldb has an Env for the same purpose.
#pragma once

#include <sys/stat.h>
#include <sys/uio.h>

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <mutex>
#include <optional>
#include <span>
#include <string>

namespace anel {

/// Describes a file operation that is about to run.
struct FileCall {
    enum Kind {
        open,
        make_folder,
        read,
        read_from_disk,  ///< bypasses the page cache
        drop_cache,      ///< drops clean pages, starting at `offset`
        list,
        write,
        reserve,  ///< preallocates space without changing the file size
        extend,
        truncate,  ///< truncates to `offset`
        sync,      ///< syncs `bytes` bytes at `offset`, or everything if `bytes` is 0
        sync_all,
        write_back,  ///< starts writing a range to the disk, without waiting
        link,        ///< links `fd` as `name`
        unlink,
        rename,  ///< renames `from` to `name`
        lock,
        watch,
        wake,  ///< wakes the readers of a folder
        map,   ///< maps the file into memory and returns the address
        load,
        exchange,  ///< compare-and-set; returns 1 if the counter was changed, otherwise 0
    };
    Kind kind = open;
    int fd = -1;
    int folder = -1;  ///< the folder that contains `name` and `from`
    const char* name = "";
    const char* from = "";
    int flags = 0;  ///< used by `open`; F_SETLEASE if a `lock` is a lease
    std::int64_t offset = 0;
    std::int64_t bytes = 0;
    std::span<const iovec> pieces{};         ///< used by `write`
    const std::uint64_t* counter = nullptr;  ///< used by `load` and `exchange`
    std::span<std::byte> into{};             ///< used by `read_from_disk`
};

/// The production implementation. The simulator and the fault tests override it, and DiskWatch observes its calls.
class Env {
public:
    using Time = std::chrono::steady_clock::time_point;
    using SyncListener = std::function<void(std::chrono::microseconds took)>;
    constexpr Env() = default;
    Env(const Env&) = delete;
    Env& operator=(const Env&) = delete;
    virtual ~Env() = default;

    /// Calls `make`, which performs the system call described by `what`, and returns its result. On failure, the result
    /// is -1 and errno is set.
    virtual std::int64_t call(const FileCall& what, const std::function<std::int64_t()>& make);
    /// Wraps statx().
    virtual int status(int fd, const char* name, int flags, unsigned mask, struct statx& into);
    /// Returns the 36-character boot id, or nullopt with errno set.
    [[nodiscard]] virtual std::optional<std::string> boot();
    /// The calling thread's listener for slow syncs, which may be empty. A thread from start() inherits it.
    [[nodiscard]] virtual SyncListener& slow_sync_listener();

    /// Starts a thread. @return a function that joins it
    [[nodiscard]] virtual std::function<void()> start(std::function<void()> body);
    virtual void lock(std::mutex& mutex);
    /// Releases the mutex while waiting. Spurious wakeups are possible.
    virtual void wait(std::condition_variable& condition, std::mutex& mutex, std::optional<Time> until);
    virtual void notify(std::condition_variable& condition);

    [[nodiscard]] virtual Time now();
    virtual void sleep(std::chrono::nanoseconds length);
    /// 64 random bits, never 0.
    [[nodiscard]] virtual std::uint64_t random();
};

/// The Env of this process.
[[nodiscard]] Env& env();
/// Replaces the Env. The new one must outlive every call that a thread makes to it. Pass null to restore the default.
void set_env(Env* other);

/// Makes one system call through the Env.
template <class Make>
auto file_call(const FileCall& what, const Make& make) {
    return static_cast<decltype(make())>(env().call(what, std::cref(make)));  // cref avoids an allocation
}

/// Reports each sync that takes 100 ms or more, on the thread that made it. This covers the current thread and every
/// Thread that it starts, but not a std::thread such as retention's, whose large syncs say little about the disk.
class SlowSyncWatch {
public:
    explicit SlowSyncWatch(Env::SyncListener report) { env().slow_sync_listener() = std::move(report); }
    SlowSyncWatch(const SlowSyncWatch&) = delete;
    SlowSyncWatch& operator=(const SlowSyncWatch&) = delete;
    ~SlowSyncWatch() { env().slow_sync_listener() = nullptr; }
};

// --- equivalents of the standard library types that go through the Env ---------------------------

class Mutex {
public:
    void lock() { env().lock(mutex_); }
    void unlock() { mutex_.unlock(); }

private:
    friend class Condition;
    std::mutex mutex_;
};

class Condition {
public:
    using Lock = std::unique_lock<Mutex>;
    void notify_all() { env().notify(condition_); }
    /// Both functions may wake up spuriously.
    void wait(Lock& lock) { env().wait(condition_, lock.mutex()->mutex_, std::nullopt); }
    void wait_until(Lock& lock, Env::Time until) { env().wait(condition_, lock.mutex()->mutex_, until); }

    void wait(Lock& lock, const auto& holds) {
        while (!holds()) wait(lock);
    }
    /// Returns whether the condition is true.
    bool wait_for(Lock& lock, std::chrono::nanoseconds length, const auto& holds) {
        for (const auto until = env().now() + length; !holds(); wait_until(lock, until)) {
            if (env().now() >= until) return false;
        }
        return true;
    }

private:
    std::condition_variable condition_;
};

class Thread {
public:
    explicit Thread(std::function<void()> body) : join_{env().start(std::move(body))} {}
    void join() { join_(); }

private:
    std::function<void()> join_;
};

}  // namespace anel
