#include "common/files/io/env.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <memory>
#include <thread>

#include "common/base/descriptor.hpp"
#include "common/base/random_number.hpp"
#include "common/files/io/system_calls.hpp"

namespace anel {
namespace {

std::atomic<Env*> other_env = nullptr;

}  // namespace

Env& env() {
    static Env& real = *new Env;  // never destroyed, because threads may still run while the program exits
    Env* const other = other_env.load(std::memory_order_acquire);
    return other != nullptr ? *other : real;
}
void set_env(Env* other) { other_env = other; }

std::int64_t Env::call(const FileCall&, const std::function<std::int64_t()>& make) { return make(); }

int Env::status(int fd, const char* name, int flags, unsigned mask, struct statx& into) {
    return ::statx(fd, name, flags, mask, &into);
}

std::optional<std::string> Env::boot() {
    const Descriptor fd{open_at(AT_FDCWD, "/proc/sys/kernel/random/boot_id", O_RDONLY | O_CLOEXEC)};
    std::string id(36, '\0');
    const ssize_t got = fd.valid() ? ::read(fd.get(), id.data(), id.size()) : -1;
    if (got == std::ssize(id)) return id;
    if (got >= 0) errno = EIO;
    return std::nullopt;
}

Env::SyncListener& Env::slow_sync_listener() {
    thread_local SyncListener listener;
    return listener;
}

std::function<void()> Env::start(std::function<void()> body) {
    auto run = [listener = slow_sync_listener(), body = std::move(body)] {
        const SlowSyncWatch watch{listener};
        body();
    };
    return [thread = std::make_shared<std::thread>(std::move(run))] { thread->join(); };
}

void Env::lock(std::mutex& mutex) { mutex.lock(); }

void Env::wait(std::condition_variable& condition, std::mutex& mutex, std::optional<Time> until) {
    std::unique_lock held{mutex, std::adopt_lock};
    // NOLINTNEXTLINE(bugprone-spuriously-wake-up-functions): the caller has the loop
    if (until) condition.wait_until(held, *until);
    else condition.wait(held);
    held.release();
}

void Env::notify(std::condition_variable& condition) { condition.notify_all(); }

Env::Time Env::now() { return std::chrono::steady_clock::now(); }
void Env::sleep(std::chrono::nanoseconds length) { std::this_thread::sleep_for(length); }
std::uint64_t Env::random() { return random_number(); }

}  // namespace anel
