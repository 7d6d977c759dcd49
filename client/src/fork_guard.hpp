// Detects objects that a forked child has inherited. Their threads are gone, and their mutexes may be locked forever.
#pragma once

#include <pthread.h>

#include <memory>
#include <utility>

#include "anel/error.hpp"

namespace anel::client {

class ForkGuard {
public:
    ForkGuard() {
        [[maybe_unused]] static const int registered = ::pthread_atfork(nullptr, nullptr, [] { ++forks; });
    }
    [[nodiscard]] bool is_inherited() const { return created_at_ != forks; }
    [[nodiscard]] static ClientError error() {
        return {Code::forked, "this object was created before a fork; open a new one in this process"};
    }

private:
    /// Cheaper to check than getpid(). It only changes in a new child, which has a single thread.
    static inline unsigned forks = 0;
    unsigned created_at_ = forks;
};

/// An owning pointer that leaks its object in a forked child, where the destructor would wait for the parent's threads.
template <class T>
using ProcessLocal = std::unique_ptr<T, void (*)(T*)>;

template <class T, class... Arguments>
[[nodiscard]] ProcessLocal<T> make_process_local(Arguments&&... arguments) {
    const auto destroy = [](T* object) {
        if (!object->is_inherited()) delete object;
    };
    return {new T(std::forward<Arguments>(arguments)...), destroy};
}

}  // namespace anel::client
