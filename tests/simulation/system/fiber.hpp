// A fiber is a function with its own stack, which can be suspended and resumed. All fibers share one real thread.
#pragma once

#include <boost/context/detail/fcontext.hpp>
#include <cstddef>
#include <functional>

namespace anel::simulation {

/// Boost's own class `fiber` changes stacks where the address sanitizer cannot be told, so this uses the layer below.
class Fiber {
public:
    /// @param body  must not throw
    explicit Fiber(std::function<void()> body);
    Fiber(const Fiber&) = delete;
    Fiber& operator=(const Fiber&) = delete;
    ~Fiber();  ///< only after the body has returned

    /// From outside: runs the body until it suspends itself or returns.
    void resume();
    /// From inside.
    void suspend();
    [[nodiscard]] bool has_ended() const { return has_ended_; }

private:
    static void enter(boost::context::detail::transfer_t from);

    std::function<void()> body_;
    char* stack_;
    boost::context::detail::fcontext_t inside_;
    boost::context::detail::fcontext_t outside_ = nullptr;
    const void* outer_stack_ = nullptr;
    std::size_t outer_bytes_ = 0;
    bool has_ended_ = false;
};

}  // namespace anel::simulation
