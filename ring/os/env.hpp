// Everything that the ledger needs from outside passes through here: calls on files, mapped words, threads, waiting,
// time and randomness. So the simulator can run the ledger that is shipped, and stop it anywhere (docs/decisions/0039).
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

/// Says what a call on a file is about to do.
struct FileCall {
    enum Kind {
        open,
        make_folder,
        read,
        read_from_disk,  ///< past the page cache
        drop_cache,      ///< the clean pages from `offset` on
        list,
        write,
        reserve,  ///< the size of the file stays
        extend,
        shorten,  ///< to `offset`
        sync,     ///< `bytes` from `offset` on; 0: all
        sync_all,
        link,  ///< `fd` gets `name`
        unlink,
        rename,  ///< `from` becomes `name`
        lock,
        watch,
        wake,  ///< the readers of a folder
        map,   ///< returns the address
        load,
        exchange,  ///< returns 1 if the word was changed, else 0
    };
    Kind kind = open;
    int fd = -1;
    int folder = -1;  ///< that `name` and `from` are in
    const char* name = "";
    const char* from = "";
    int flags = 0;  ///< of `open`
    std::int64_t offset = 0;
    std::int64_t bytes = 0;
    std::span<const iovec> pieces{};      ///< of `write`
    const std::uint64_t* word = nullptr;  ///< of `load` and `exchange`
    std::span<std::byte> into{};          ///< of `read_from_disk`
};

/// This class does the real thing. Only a simulator derives from it.
class Env {
public:
    using Time = std::chrono::steady_clock::time_point;
    constexpr Env() = default;
    Env(const Env&) = delete;
    Env& operator=(const Env&) = delete;
    virtual ~Env() = default;

    /// Makes the call. @return what `make` returns; if that is -1, errno says why
    virtual std::int64_t call(const FileCall& what, const std::function<std::int64_t()>& make);
    /// statx.
    virtual int status(int fd, const char* name, int flags, unsigned mask, struct statx& into);
    /// 36 characters that change whenever the machine starts. None: errno says why.
    [[nodiscard]] virtual std::optional<std::string> boot();

    /// Starts a thread. @return a function that joins it
    [[nodiscard]] virtual std::function<void()> start(std::function<void()> body);
    virtual void lock(std::mutex& mutex);
    /// Releases the mutex meanwhile, and may return early.
    virtual void wait(std::condition_variable& condition, std::mutex& mutex, std::optional<Time> until);
    virtual void notify(std::condition_variable& condition);

    [[nodiscard]] virtual Time now();
    virtual void sleep(std::chrono::nanoseconds length);
    /// 64 random bits, never 0.
    [[nodiscard]] virtual std::uint64_t random();
};

/// The Env of this process.
[[nodiscard]] Env& env();
/// Replaces it, while no ledger is open. Null: the real one again.
void set_env(Env* other);

/// Makes one system call through the Env.
template <class Make>
auto file_call(const FileCall& what, const Make& make) {
    return static_cast<decltype(make())>(env().call(what, std::cref(make)));  // with cref, nothing is allocated
}

// --- as their namesakes in the standard library, but through the Env -------------------------------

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
    /// Both may return early.
    void wait(Lock& lock) { env().wait(condition_, lock.mutex()->mutex_, std::nullopt); }
    void wait_until(Lock& lock, Env::Time until) { env().wait(condition_, lock.mutex()->mutex_, until); }

    void wait(Lock& lock, const auto& holds) {
        while (!holds()) wait(lock);
    }
    /// @return whether it holds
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
