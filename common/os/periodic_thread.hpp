// A named background thread that repeats one job.
#pragma once

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/base/thread_name.hpp"

namespace anel {

/// Calls `job(stop_token)` after `delay`, and then once per `period` until the result is destroyed. Calls that were
/// missed, for example while the process was paused, are skipped.
/// @param name  see name_this_thread(); must be a string literal
template <class Job>
[[nodiscard]] std::jthread periodic_thread(const char* name, std::chrono::milliseconds delay,
                                           std::chrono::milliseconds period, Job job) {
    return std::jthread{[=](const std::stop_token& stop) {
        name_this_thread(name);
        std::mutex mutex;
        std::unique_lock lock{mutex};
        std::condition_variable_any never;
        auto due = std::chrono::steady_clock::now() + delay;
        while (!never.wait_until(lock, stop, due, [&] { return stop.stop_requested(); })) {
            due = std::chrono::steady_clock::now() + period;
            job(stop);
        }
    }};
}

}  // namespace anel
