// The simulated operating system, which the ledger uses through Env. Each thread is a fiber that runs until its next
// system call. The seed determines how long that call takes, whether it fails, and whether the process is frozen or
// killed first.
#pragma once

#include <deque>
#include <exception>
#include <list>

#include "tests/simulation/system/disk.hpp"
#include "tests/simulation/system/fiber.hpp"
#include "tests/simulation/world.hpp"

namespace anel::simulation {

class Kernel;
struct Program;

struct Machine {
    std::string path;  ///< of its disk
    std::uint64_t boots = 1;
    std::uint64_t wakes = 0;  ///< how often the readers of its folder were woken. They wait for this member
    bool is_disk_full = false;
    SimTime without_descriptors_until{0};
    /// The operator works on its folder. No node starts meanwhile, and the power stays on.
    bool is_closed = false;
    /// Is told of each call that has succeeded, and of its file.
    std::function<void(const Program&, const FileCall&, const SharedFile&)> watch{};
    std::function<void()> cut_power{};
    std::function<void()> lose_pages{};
    std::function<void()> pages_evicted{};

    [[nodiscard]] std::string data() const { return path + "/data"; }
    [[nodiscard]] std::string boot() const { return path + ", boot " + std::to_string(boots); }
};

struct SimThread {
    Kernel& kernel;
    Program& program;
    std::size_t number = 0;
    std::unique_ptr<Fiber> fiber{};  ///< null: it has ended
    std::optional<SimTime> due{};    ///< when it continues, unless it is woken before
    const void* waits_for = nullptr;
    std::mutex* wants = nullptr;
    std::vector<SimTime> alarms{};  ///< of the events that are under way for it, the earliest last
};

/// One life of one process.
struct Program {
    enum class Role {
        node,
        tool,     ///< it runs beside the nodes
        offline,  ///< it runs while they are stopped, on a disk that works; but it may be frozen or killed
    };
    std::string name;
    Machine& machine;
    Role role = Role::node;
    std::function<void()> ended{};  ///< called when all its threads have ended, however that came

    std::deque<SimThread> threads{};
    bool is_frozen = false;
    bool is_dead = false;
    bool met_error = false;              ///< its disk has failed it
    bool outlived_failed_write = false;  ///< of its disk, although another program may have received the error
    bool met_full_disk = false;
    bool knows_lost_rounds = false;  ///< the log was put back while it ran
    std::uint64_t freezes = 0;
    Env::SyncListener slow_sync_listener{};  ///< shared by all its threads
};

class Kernel final : public Env {
public:
    explicit Kernel(World& world);
    ~Kernel() override;

    Disk disk;

    // --- from anywhere ---------------------------------------------------------------------------
    /// The process ends when `main` returns. What `main` throws ends the world.
    Program& spawn(std::string name, Machine& machine, Program::Role role, std::function<void()> main,
                   std::function<void()> ended);
    /// SIGSTOP for so long. A thread that calls this for its own process runs on until its next call.
    void freeze(Program& program, Duration length);
    void thaw(Program& program);
    /// Wakes the threads that wait for `what`.
    void wake(Program& program, const void* what, Duration after = {});
    void wake_all(const void* what);
    [[nodiscard]] std::vector<Program*> programs_on(const Machine& machine);

    // --- from outside of any process -------------------------------------------------------------
    /// SIGKILL. Its threads run to their ends, but each call on a file fails, and each wait throws.
    void kill(Program& program, std::string_view why);
    void kill_all(const Machine& machine, std::string_view why);
    /// Ends all processes without a word to their owners, who must still be there.
    void shut_down();
    [[nodiscard]] bool is_shut_down() const { return is_shut_down_; }

    // --- from inside -----------------------------------------------------------------------------
    /// Waits for wake(), but not beyond `until`.
    void wait_for(const void* what, std::optional<SimTime> until = {});
    [[noreturn]] void exit(std::string why);
    /// Does not return if this process was killed during the last calls. Their results mean nothing then.
    void check_alive() const;
    [[nodiscard]] Program& self() const { return *program_; }

    // --- the Env ---------------------------------------------------------------------------------
    std::int64_t call(const FileCall& what, const std::function<std::int64_t()>& make) override;
    int status(int fd, const char* name, int flags, unsigned mask, struct statx& into) override;
    [[nodiscard]] std::optional<std::string> boot() override { return program_->machine.boot(); }
    [[nodiscard]] SyncListener& slow_sync_listener() override { return program_->slow_sync_listener; }
    [[nodiscard]] std::function<void()> start(std::function<void()> body) override;
    void lock(std::mutex& mutex) override;
    void wait(std::condition_variable& condition, std::mutex& mutex, std::optional<Time> until) override;
    void notify(std::condition_variable& condition) override;
    [[nodiscard]] Time now() override { return Time{world_.now()}; }
    void sleep(std::chrono::nanoseconds length) override;
    [[nodiscard]] std::uint64_t random() override { return names_.number() | 1U; }

private:
    SimThread& add_thread(Program& program, std::function<void()> body);
    /// Lets the others run. Returns at once in a process that is dead.
    void park(const void* what, std::optional<SimTime> until);
    void pass(Duration length) { park(nullptr, world_.now() + length); }
    void arm(SimThread& thread);
    void ring(SimThread& thread);
    void run(SimThread& thread);
    void kill_soon(std::string why);

    // kernel_calls.cpp
    /// Time passes, and the process may be frozen or killed. @return false: it is dead
    [[nodiscard]] bool reach_call(bool changes, Duration takes);
    /// If the call is a link, the process may be frozen or killed here.
    void stop_at_link(const FileCall& what);
    /// @return the errno that the call fails with; 0: none
    [[nodiscard]] int error_for(const FileCall& what);
    void after_call(const FileCall& what, std::int64_t result);
    void tell_call(const std::function<std::string()>& describe, std::int64_t result);
    [[nodiscard]] Duration sync_time();
    /// Up to so long.
    [[nodiscard]] Duration moment(Duration most);

    World& world_;
    Random names_{world_.random.number()};  ///< for what the ledger draws
    std::list<Program> living_;
    std::list<Program> dead_;     ///< events may still point to them
    Program* program_ = nullptr;  ///< that runs now
    SimThread* thread_ = nullptr;
    std::exception_ptr failure_;  ///< what a fiber has found; it is thrown outside
    bool is_shut_down_ = false;
};

}  // namespace anel::simulation
