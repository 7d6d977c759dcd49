// A queue between threads, with a descriptor that the receiver can poll().
#pragma once

#include <sys/eventfd.h>

#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

#include "common/base/assert.hpp"
#include "common/base/descriptor.hpp"

namespace anel {

template <class Value>
class Mailbox {
public:
    Mailbox() : descriptor_{eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)} { ANEL_ASSERT(descriptor_.valid()); }

    /// Adds a value. Thread-safe.
    void put(Value value) {
        {
            const std::lock_guard lock{mutex_};
            values_.push_back(std::move(value));
        }
        // Ignore errors. The write fails only if the counter is full, in which case the descriptor is already readable.
        static_cast<void>(eventfd_write(descriptor_.get(), 1));
    }
    /// Returns all values queued since the last call, in order. Call only from the receiving thread.
    [[nodiscard]] std::vector<Value> take() {
        eventfd_t count = 0;
        static_cast<void>(eventfd_read(descriptor_.get(), &count));
        const std::lock_guard lock{mutex_};
        return std::exchange(values_, {});
    }
    [[nodiscard]] int descriptor() const { return descriptor_.get(); }

private:
    Descriptor descriptor_;
    std::mutex mutex_;
    std::vector<Value> values_;
};

}  // namespace anel
