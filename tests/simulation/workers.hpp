// Runs simulations in child processes. A process has only one Env and working directory, so it runs one at a time.
#pragma once

#include <sys/mman.h>

#include <cstdint>
#include <functional>
#include <new>
#include <string>
#include <vector>

namespace anel::simulation {

struct WorkerResult {
    int exit_code = 0;       ///< 128 and more: a signal has ended it
    std::string text;        ///< what it wrote for its parent
    std::uint64_t seed = 0;  ///< the last one that it has recorded
};

/// Each worker has an empty working directory on tmpfs, which is removed afterwards, however the worker ends.
/// @param work  returns the exit code
[[nodiscard]] std::vector<WorkerResult> run_workers(unsigned count, const std::function<int(std::string& text)>& work);

/// A value that the workers of a later run_workers() share with this process. It stays for ever.
template <class Value>
[[nodiscard]] Value& shared_by_workers() {
    return *new (::mmap(nullptr, sizeof(Value), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0)) Value{};
}

/// In a worker: its parent learns this seed, however the worker ends.
void note_seed(std::uint64_t seed);

/// Whether SIGINT or SIGTERM has come to the parent. Workers should end soon then.
[[nodiscard]] bool is_told_to_stop();

}  // namespace anel::simulation
