// The simulated kernel's processes, threads and blocking waits.
#include "tests/simulation/system/kernel.hpp"

#include <format>

#include "common/base/assert.hpp"

namespace anel::simulation {
namespace {

/// Unwinds the threads of a process that is dead.
struct Killed {};

}  // namespace

Kernel::Kernel(World& world) : disk{"."}, world_{world} { set_env(this); }

Kernel::~Kernel() { set_env(nullptr); }

Program& Kernel::spawn(std::string name, Machine& machine, Program::Role role, std::function<void()> main,
                       std::function<void()> ended) {
    living_.push_back({std::move(name), machine, role, std::move(ended)});
    add_thread(living_.back(), [this, body = std::move(main)] {
        body();
        kill_soon("it has finished");
    });
    return living_.back();
}

SimThread& Kernel::add_thread(Program& program, std::function<void()> body) {
    program.threads.push_back({*this, program, program.threads.size()});
    auto& thread = program.threads.back();
    thread.fiber = std::make_unique<Fiber>([this, &program, work = std::move(body)] {
        try {
            if (!program.is_dead) work();
        } catch (const Killed&) {
        } catch (...) {
            if (!program.is_dead) failure_ = std::current_exception();
        }
    });
    thread.due = world_.now();
    arm(thread);
    return thread;
}

/// An event cannot be taken back, so a thread makes one only if none of its others comes in time.
void Kernel::arm(SimThread& thread) {
    if (!thread.due || !thread.fiber) return;
    const auto at = std::max(*thread.due, world_.now());
    if (!thread.alarms.empty() && thread.alarms.back() <= at) return;
    thread.alarms.push_back(at);
    world_.events.after(at - world_.now(), [&thread] { thread.kernel.ring(thread); });
}

void Kernel::ring(SimThread& thread) {
    thread.alarms.pop_back();
    if (!thread.fiber || thread.program.is_frozen || !thread.due) return;
    if (*thread.due > world_.now()) return arm(thread);
    run(thread);
    if (failure_) std::rethrow_exception(std::exchange(failure_, nullptr));
    if (!thread.fiber) wake(thread.program, &thread);
    // Nothing tells the Env that a mutex was released.
    for (auto& other : thread.program.threads) {
        if (other.wants == nullptr || !other.wants->try_lock()) continue;
        other.wants->unlock();
        wake(thread.program, other.wants);
    }
}

void Kernel::run(SimThread& thread) {
    ANEL_ASSERT(thread_ == nullptr);
    thread.due.reset();
    thread.waits_for = nullptr;
    program_ = &thread.program;
    thread_ = &thread;
    thread.fiber->resume();
    program_ = nullptr;
    thread_ = nullptr;
    if (thread.fiber->has_ended()) thread.fiber.reset();
}

void Kernel::park(const void* what, std::optional<SimTime> until) {
    if (program_->is_dead) return;
    const int error = errno;
    thread_->waits_for = what;
    thread_->due = until;
    arm(*thread_);
    thread_->fiber->suspend();
    errno = error;
}

void Kernel::wake(Program& program, const void* what, Duration after) {
    for (auto& thread : program.threads) {
        if (thread.waits_for != what) continue;
        thread.waits_for = nullptr;
        thread.due = std::min(thread.due.value_or(SimTime::max()), world_.now() + after);
        arm(thread);
    }
}

void Kernel::wake_all(const void* what) {
    for (auto& program : living_) wake(program, what);
}

void Kernel::freeze(Program& program, Duration length) {
    if (program.is_frozen || program.is_dead) return;
    program.is_frozen = true;
    world_.count("freezes");
    world_.tell([&] { return std::format("{} freezes for {} us", program.name, length.count()); });
    world_.events.after(length, [this, &program, number = ++program.freezes] {
        if (number == program.freezes) thaw(program);
    });
}

void Kernel::thaw(Program& program) {
    if (program.is_dead || !std::exchange(program.is_frozen, false)) return;
    world_.tell([&] { return std::format("{} goes on", program.name); });
    for (auto& thread : program.threads) arm(thread);
}

void Kernel::kill(Program& program, std::string_view why) {
    if (std::exchange(program.is_dead, true)) return;
    if (!is_shut_down_) world_.tell([&] { return std::format("{} dies: {}", program.name, why); });
    dead_.splice(dead_.end(), living_, std::ranges::find_if(living_, [&](auto& one) { return &one == &program; }));
    // The youngest thread first, so that whoever joins a thread finds that it has ended.
    for (auto number = program.threads.size(); number-- > 0;) {
        if (program.threads[number].fiber) run(program.threads[number]);
        ANEL_ASSERT(!program.threads[number].fiber);
    }
    program_ = &program;  // its owner destroys its ledger
    if (const auto ended = std::exchange(program.ended, nullptr)) ended();
    program_ = nullptr;
}

std::vector<Program*> Kernel::programs_on(const Machine& machine) {
    std::vector<Program*> found;
    for (auto& program : living_) {
        if (&program.machine == &machine) found.push_back(&program);
    }
    return found;
}

void Kernel::kill_all(const Machine& machine, std::string_view why) {
    for (auto* program : programs_on(machine)) kill(*program, why);
}

void Kernel::shut_down() {
    is_shut_down_ = true;
    while (!living_.empty()) kill(living_.front(), {});
}

void Kernel::kill_soon(std::string why) {
    world_.events.after(Duration{0}, [this, &program = *program_, reason = std::move(why)] { kill(program, reason); });
}

void Kernel::exit(std::string why) {
    kill_soon(std::move(why));
    park(nullptr, std::nullopt);
    throw Killed{};
}

void Kernel::check_alive() const {
    if (program_->is_dead) throw Killed{};
}

void Kernel::wait_for(const void* what, std::optional<SimTime> until) {
    park(what, until);
    check_alive();
}

void Kernel::sleep(std::chrono::nanoseconds length) {
    wait_for(nullptr, world_.now() + std::chrono::ceil<Duration>(length));
}

std::function<void()> Kernel::start(std::function<void()> body) {
    // A dead process may be in the middle of a constructor, and gets a thread that has ended already.
    if (program_->is_dead) return [] {};
    return [this, &thread = add_thread(*program_, std::move(body))] {
        while (thread.fiber && !program_->is_dead) park(&thread, std::nullopt);
    };
}

void Kernel::lock(std::mutex& mutex) {
    if (!program_->is_dead && world_.fault(0.1)) pass(moment(Duration{20}));
    while (!mutex.try_lock()) {
        auto* const thread = thread_;
        check_alive();
        thread->wants = &mutex;
        park(&mutex, std::nullopt);
        thread->wants = nullptr;
    }
}

void Kernel::wait(std::condition_variable& condition, std::mutex& mutex, std::optional<Time> until) {
    check_alive();
    mutex.unlock();
    park(&condition, until ? std::optional{std::chrono::ceil<SimTime>(until->time_since_epoch())} : std::nullopt);
    lock(mutex);
    check_alive();
}

void Kernel::notify(std::condition_variable& condition) {
    if (!program_->is_dead) wake(*program_, &condition, moment(Duration{30}));
}

}  // namespace anel::simulation
