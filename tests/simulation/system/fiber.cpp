#include "tests/simulation/system/fiber.hpp"

#include <sys/mman.h>

#include <vector>

#include "common/base/assert.hpp"

#if defined(__SANITIZE_ADDRESS__)
#define ANEL_FIBERS_ARE_WATCHED
#elif defined(__has_feature)
#if __has_feature(address_sanitizer)
#define ANEL_FIBERS_ARE_WATCHED
#endif
#endif
#ifdef ANEL_FIBERS_ARE_WATCHED
#include <sanitizer/asan_interface.h>
#include <sanitizer/common_interface_defs.h>
#endif

namespace anel::simulation {
namespace {

constexpr std::size_t fiber_stack_bytes = 512 * 1024;

// The address sanitizer has to know which stack is in use, or it takes every exception for an overflow.
#ifdef ANEL_FIBERS_ARE_WATCHED
void before_jump(void** own, const void* to, std::size_t bytes) { __sanitizer_start_switch_fiber(own, to, bytes); }
void after_jump(void* own, const void** from, std::size_t* bytes) { __sanitizer_finish_switch_fiber(own, from, bytes); }
void forget_frames(char* stack) { __asan_unpoison_memory_region(stack, fiber_stack_bytes); }
#else
void before_jump(void**, const void*, std::size_t) {}
void after_jump(void*, const void**, std::size_t*) {}
void forget_frames(char*) {}
#endif

std::vector<char*>& unused_stacks() {
    static std::vector<char*> stacks;
    return stacks;
}

char* take_stack() {
    if (unused_stacks().empty()) {
        constexpr std::size_t guard_bytes = 64 * 1024;
        void* at = ::mmap(nullptr, guard_bytes + fiber_stack_bytes, PROT_READ | PROT_WRITE,
                          MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE | MAP_STACK, -1, 0);
        ANEL_ASSERT(at != MAP_FAILED);
        ::mprotect(at, guard_bytes, PROT_NONE);
        return static_cast<char*>(at) + guard_bytes;
    }
    char* stack = unused_stacks().back();
    unused_stacks().pop_back();
    forget_frames(stack);
    return stack;
}

}  // namespace

Fiber::Fiber(std::function<void()> body)
    : body_{std::move(body)},
      stack_{take_stack()},
      inside_{boost::context::detail::make_fcontext(stack_ + fiber_stack_bytes, fiber_stack_bytes, enter)} {}

Fiber::~Fiber() { unused_stacks().push_back(stack_); }

void Fiber::enter(boost::context::detail::transfer_t from) {
    auto& self = *static_cast<Fiber*>(from.data);
    after_jump(nullptr, &self.outer_stack_, &self.outer_bytes_);
    self.outside_ = from.fctx;
    self.body_();
    self.has_ended_ = true;
    before_jump(nullptr, self.outer_stack_, self.outer_bytes_);
    boost::context::detail::jump_fcontext(self.outside_, nullptr);
}

void Fiber::resume() {
    void* own = nullptr;
    before_jump(&own, stack_, fiber_stack_bytes);
    inside_ = boost::context::detail::jump_fcontext(inside_, this).fctx;
    after_jump(own, nullptr, nullptr);
}

void Fiber::suspend() {
    void* own = nullptr;
    before_jump(&own, outer_stack_, outer_bytes_);
    outside_ = boost::context::detail::jump_fcontext(outside_, nullptr).fctx;
    after_jump(own, &outer_stack_, &outer_bytes_);
}

}  // namespace anel::simulation
