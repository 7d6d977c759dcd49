#include "tests/bench/load/processes.hpp"

#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <csignal>
#include <exception>
#include <iostream>
#include <new>
#include <stdexcept>
#include <thread>
#include <utility>
#include <vector>

namespace anel::bench {
namespace {

[[noreturn]] void be_process(std::size_t number, Shared* all, std::array<int, 2> gate,
                             const std::function<void(std::size_t, Shared*)>& work) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    ::close(gate[1]);
    if (char none = 0; ::read(gate[0], &none, 1) != 0) ::_exit(1);
    int code = 0;
    try {
        work(number, all);
    } catch (const std::exception& error) {
        std::cerr << "process " << number << ": " << error.what() << '\n';
        code = 1;
    }
    ::_exit(code);
}

/// Waits for all of them. As soon as one failed the others are ended: they may wait for it without end.
bool end_well(std::vector<pid_t> children, bool well) {
    while (!children.empty()) {
        if (!well) {
            for (const auto pid : children) ::kill(pid, SIGKILL);
        }
        int status = 0;
        const auto ended = ::wait(&status);
        if (ended < 0 && errno != EINTR) return false;
        if (ended < 0) continue;
        well = well && status == 0;
        std::erase(children, ended);
    }
    return well;
}

}  // namespace

std::uint64_t run_processes(std::size_t processes, const std::function<void(std::size_t, Shared*)>& work) {
    void* memory =
        ::mmap(nullptr, processes * sizeof(Shared), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED) throw std::runtime_error{"no shared memory"};
    auto* all = static_cast<Shared*>(memory);
    std::vector<pid_t> children;
    for (std::size_t number = 0; number < processes; ++number) new (&all[number]) Shared{};
    // The children wait until this pipe closes. Otherwise the first ones would take the CPU from the loop that forks.
    std::array<int, 2> gate{};
    if (::pipe(gate.data()) != 0) throw std::runtime_error{"cannot create a pipe"};
    for (std::size_t number = 0; number < processes; ++number) {
        const auto pid = ::fork();
        if (pid == 0) be_process(number, all, gate, work);
        if (pid > 0) children.push_back(pid);
    }
    for (const int end : gate) ::close(end);
    const bool all_began = children.size() == processes;
    if (!end_well(std::move(children), all_began)) throw std::runtime_error{"a process failed"};
    std::uint64_t sum = 0;
    for (std::size_t number = 0; number < processes; ++number) sum += all[number].count;
    ::munmap(memory, processes * sizeof(Shared));
    return sum;
}

void send_one_by_one(const Load& load, std::size_t number, Meter& meter,
                     const std::function<void(const std::string&)>& send) {
    while (!meter.over()) {
        meter.pace();
        const auto begun = Clock::now();
        send(load.payload());
        meter.acked(number, 1);
        meter.took(number, Clock::now() - begun);
    }
}

void run_clients(const Load& load, const std::function<void(std::size_t, Meter&)>& work) {
    Meter meter{load};
    if (load.clients == 1) {
        work(0, meter);
        return meter.report();
    }
    const auto count = run_processes(load.clients, [&](std::size_t number, Shared* all) {
        work(number, meter);
        all[number].count = meter.messages();
    });
    report_count(count, load.seconds);
}

void run_client_threads(const Load& load, const std::function<void(std::size_t number, Meter& meter)>& work) {
    Meter meter{load};
    std::vector<std::jthread> threads;
    for (std::size_t number = 0; number < load.clients; ++number)
        threads.emplace_back([&, number] { work(number, meter); });
    threads.clear();
    meter.report();
}

}  // namespace anel::bench
