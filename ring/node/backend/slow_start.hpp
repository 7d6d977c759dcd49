// Logs what a node is waiting for during a slow startup.
#pragma once

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <mutex>
#include <thread>

#include "common/os/log.hpp"
#include "common/thread_name.hpp"

namespace anel {

/// Logs a line after five seconds, and then twice a minute until it is destroyed.
class SlowStart {
public:
    /// @param what  a string literal that describes what the node is waiting for
    explicit SlowStart(const char* what) : what_{what}, thread_{[this](const std::stop_token& stop) { run(stop); }} {}
    void waits_for(const char* what) { what_ = what; }

private:
    void run(const std::stop_token& stop) const {
        name_this_thread("anel-startup");
        std::mutex mutex;
        std::unique_lock lock{mutex};
        std::condition_variable_any never;
        for (std::chrono::seconds pause{5};; pause = std::chrono::seconds{30}) {
            if (never.wait_for(lock, stop, pause, [&] { return stop.stop_requested(); })) return;
            log_info("still starting: waiting for {}", what_.load());
        }
    }

    std::atomic<const char*> what_;
    std::jthread thread_;
};

}  // namespace anel
