#include "tests/simulation/workers.hpp"

#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <format>
#include <fstream>
#include <sstream>

namespace anel::simulation {
namespace {

std::atomic<bool>* stop_asked = nullptr;  // shared by the parent and its workers
std::uint64_t* noted_seed = nullptr;      // shared by the parent and one worker

extern "C" void note_stop_signal(int) { *stop_asked = true; }

[[noreturn]] void be_worker(const std::string& folder, const std::function<int(std::string&)>& work) {
    ::prctl(PR_SET_PDEATHSIG, SIGKILL);
    rlimit files{};  // 64 nodes have more than the usual 1024 open
    ::getrlimit(RLIMIT_NOFILE, &files);
    files.rlim_cur = files.rlim_max;
    ::setrlimit(RLIMIT_NOFILE, &files);
    std::filesystem::create_directory(folder);
    std::filesystem::current_path(folder);
    std::string text;
    const int code = work(text);
    std::ofstream{folder + ".txt"} << text;
    std::exit(code);
}

}  // namespace

void note_seed(std::uint64_t seed) { *noted_seed = seed; }

bool is_told_to_stop() { return *stop_asked; }

std::vector<WorkerResult> run_workers(unsigned count, const std::function<int(std::string&)>& work) {
    std::string scratch = "/dev/shm/anel-simulate-XXXXXX";
    if (::mkdtemp(scratch.data()) == nullptr) {
        std::perror("simulate: cannot make a folder in /dev/shm, where the files of the worlds are");
        return {{2, {}}};
    }
    stop_asked = &shared_by_workers<std::atomic<bool>>();
    // A second signal ends a worker that does not come to the end of its world.
    struct sigaction action{};
    action.sa_handler = note_stop_signal;
    action.sa_flags = static_cast<int>(SA_RESTART | SA_RESETHAND);
    ::sigaction(SIGINT, &action, nullptr);
    ::sigaction(SIGTERM, &action, nullptr);
    std::fflush(stdout);
    std::vector<std::pair<pid_t, const std::uint64_t*>> workers;
    for (unsigned number = 0; number < count; ++number) {
        noted_seed = &shared_by_workers<std::uint64_t>();
        workers.emplace_back(::fork(), noted_seed);
        if (workers.back().first == 0) be_worker(std::format("{}/{}", scratch, number), work);
    }
    std::vector<WorkerResult> results;
    for (const auto& [worker, seed] : workers) {
        int status = 0;
        const bool has_ended = worker > 0 && ::waitpid(worker, &status, 0) == worker;
        std::ostringstream text;
        text << std::ifstream{std::format("{}/{}.txt", scratch, results.size())}.rdbuf();
        results.push_back({!has_ended          ? 2
                           : WIFEXITED(status) ? WEXITSTATUS(status)
                                               : 128 + WTERMSIG(status),
                           text.str(), *seed});
    }
    std::filesystem::remove_all(scratch);
    return results;
}

}  // namespace anel::simulation
