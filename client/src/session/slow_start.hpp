// Limits how many frames a session has in flight after a node has said `busy`. Resending the whole window would only
// have most of it refused again. The Python library follows the same rule.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>

namespace anel::client {

/// After `busy`, one push of each kind may be in flight. Each acked push then earns one more.
class SlowStart {
public:
    void refused() { earned_ = 0; }
    void acked(std::size_t pushes) { earned_ += std::min(pushes, SIZE_MAX - earned_); }
    [[nodiscard]] std::size_t frames_max() const { return std::max<std::size_t>(earned_, 1); }

private:
    std::size_t earned_ = SIZE_MAX;
};

}  // namespace anel::client
