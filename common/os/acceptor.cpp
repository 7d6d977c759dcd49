#include "common/os/acceptor.hpp"

#include <fcntl.h>
#include <netinet/in.h>
#include <poll.h>
#include <sys/socket.h>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <zmq.hpp>

#include "common/base/thread_name.hpp"
#include "common/os/address.hpp"

namespace anel {
namespace {

/// Enough for a burst of clients, such as after a view change.
constexpr int acceptor_backlog = 4096;
constexpr std::chrono::milliseconds pause_without_descriptors{2};

/// Returns 0 or an errno value.
int add_listener(const Endpoint& at, std::vector<Descriptor>& listeners) {
    return try_socket(at, SOCK_STREAM | SOCK_NONBLOCK, [&](int socket, const sockaddr* address, socklen_t length) {
        const int yes = 1;
        const int no = 0;
        ::setsockopt(socket, SOL_SOCKET, SO_REUSEADDR, &yes, sizeof yes);
        ::setsockopt(socket, IPPROTO_IPV6, IPV6_V6ONLY, &no, sizeof no);
        if (::bind(socket, address, length) != 0 || ::listen(socket, acceptor_backlog) != 0) return -1;
        Descriptor kept{::fcntl(socket, F_DUPFD_CLOEXEC, 0)};
        if (!kept.valid()) return -1;
        listeners.push_back(std::move(kept));
        return 0;
    });
}

}  // namespace

Acceptor::Acceptor(const Endpoint& at) : port_{at.port} {
    for (const auto& host : listening_hosts(at.host)) {
        int error = add_listener({host == "*" ? "::" : host, port_}, listeners_);
        if (host == "*" && error == EAFNOSUPPORT) error = add_listener({"0.0.0.0", port_}, listeners_);
        if (error != 0) throw zmq::error_t{error};
        port_ = local_port(listeners_.back().get());
    }
}

void Acceptor::start(std::function<void(const Descriptor&)> take) {
    thread_ = std::jthread{[this, take = std::move(take)](const std::stop_token& stop) {
        name_this_thread("anel-acceptor");
        sigset_t all;  // a signal could interrupt `take`
        sigfillset(&all);
        pthread_sigmask(SIG_BLOCK, &all, nullptr);
        std::vector<pollfd> waiting;
        for (const auto& listener : listeners_) waiting.push_back({listener.get(), POLLIN, 0});
        const std::stop_callback wake{stop, [this] { ::shutdown(listeners_.front().get(), SHUT_RDWR); }};
        while (!stop.stop_requested()) {
            if (::poll(waiting.data(), waiting.size(), -1) <= 0) continue;
            for (const auto& listener : waiting) {
                if (listener.revents == 0) continue;
                const Descriptor connection{::accept4(listener.fd, nullptr, nullptr, SOCK_CLOEXEC)};
                if (connection.valid()) take(connection);
                else if (errno == EMFILE || errno == ENFILE) std::this_thread::sleep_for(pause_without_descriptors);
            }
        }
    }};
}

}  // namespace anel
