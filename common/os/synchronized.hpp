// A value that one thread updates while others read it.
#pragma once

#include <mutex>

namespace anel {

template <class Value>
class Synchronized {
public:
    void update(const auto& change) {
        const std::lock_guard lock{mutex_};
        change(value_);
    }
    [[nodiscard]] Value now() const {
        const std::lock_guard lock{mutex_};
        return value_;
    }

private:
    mutable std::mutex mutex_;
    Value value_;
};

}  // namespace anel
