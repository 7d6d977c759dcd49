// Turns SIGTERM, SIGINT and SIGHUP into a descriptor that the main loop can poll. This also works as PID 1 in a
// container, where the kernel discards unhandled signals unless they are blocked.
#pragma once

#include <poll.h>
#include <pthread.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <cstring>
#include <string>
#include <thread>
#include <variant>

#include "common/base/assert.hpp"
#include "common/base/descriptor.hpp"
#include "common/base/thread_name.hpp"
#include "common/os/log.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {

class Signals {
public:
    /// Construct this before starting any thread, because threads inherit the signal mask.
    Signals() {
        sigset_t wanted;
        sigemptyset(&wanted);
        sigaddset(&wanted, SIGTERM);
        sigaddset(&wanted, SIGINT);
        // Do not block SIGHUP if it is being ignored, for example under nohup. A blocked signal reaches the signalfd
        // even if it is ignored, and would stop the node.
        struct sigaction hangup{};
        sigaction(SIGHUP, nullptr, &hangup);
        if (hangup.sa_handler != SIG_IGN) sigaddset(&wanted, SIGHUP);
        pthread_sigmask(SIG_BLOCK, &wanted, nullptr);
        std::signal(SIGPIPE, SIG_IGN);
        descriptor_ = Descriptor{signalfd(-1, &wanted, SFD_NONBLOCK | SFD_CLOEXEC)};
        ANEL_ASSERT(descriptor_.valid());
    }

    [[nodiscard]] int descriptor() const { return descriptor_.get(); }
    /// Returns the name of a signal received since the last call, such as "SIGTERM", or an empty string.
    [[nodiscard]] std::string take() {
        signalfd_siginfo info{};
        std::string name;
        while (read(descriptor_.get(), &info, sizeof info) == sizeof info) {
            if (info.ssi_signo == SIGHUP) name = "SIGHUP";
            else name = info.ssi_signo == SIGINT ? "SIGINT" : "SIGTERM";
        }
        return name;
    }

private:
    Descriptor descriptor_;
};

/// Exits on a signal until the result is destroyed. This is safe while the main loop is not running, because the node
/// has not accepted any requests yet.
[[nodiscard]] inline std::jthread exit_on_signal(Signals& signals) {
    return std::jthread{[&signals](const std::stop_token& stop) {
        name_this_thread("anel-signals");
        Mailbox<std::monostate> stopped;
        const std::stop_callback wake{stop, [&] { stopped.put({}); }};
        std::array either{pollfd{signals.descriptor(), POLLIN, 0}, pollfd{stopped.descriptor(), POLLIN, 0}};
        while (poll(either.data(), either.size(), -1) < 0) {
        }
        if (either[0].revents == 0) return;
        std::_Exit(report_exit({0, "stopping on " + signals.take() + " during startup"}));
    }};
}

}  // namespace anel
