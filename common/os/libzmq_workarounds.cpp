// Replaces four functions of the C library, to change what libzmq does without changing libzmq. Only our programs link
// this file. The client library must not, because it would replace them for somebody else's program.
#include "common/os/libzmq_workarounds.hpp"

#include <pthread.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdint>
#include <cstring>
#include <span>

// --- A cheap getpid() ----------------------------------------------------------------------------
//
// libzmq calls it eleven times per hop to detect a fork, which is a third of a hop's system calls.

namespace {

pid_t cached_pid = 0;  ///< changes only while the process has one thread

pid_t real_pid() { return static_cast<pid_t>(::syscall(SYS_getpid)); }
void cache_pid() { cached_pid = real_pid(); }

[[gnu::constructor]] void keep_pid_cached() {
    if (::pthread_atfork(nullptr, nullptr, cache_pid) == 0) cache_pid();
}

}  // namespace

extern "C" pid_t getpid() noexcept { return cached_pid != 0 ? cached_pid : real_pid(); }

// --- No abort at a heartbeat ---------------------------------------------------------------------
//
// When a connection's queue is full, libzmq pauses reading from it. If epoll then reports that the connection is lost,
// libzmq still decodes what it has already read, and aborts at the first heartbeat (`!_io_error` in
// stream_engine_base.cpp). The same happens if one event reports both input and the loss, and that input fills the
// queue. So a loss is reported only as input, and only while libzmq asks for input. Its next read then finds the loss.

namespace {

// These bits mark the data of a registration. No pointer or descriptor has them.
constexpr std::uint64_t reading_bit = std::uint64_t{1} << 63U;
constexpr std::uint64_t paused_bit = std::uint64_t{1} << 62U;

}  // namespace

extern "C" int epoll_ctl(int set, int operation, int descriptor, epoll_event* wanted) noexcept {
    epoll_event event = operation != EPOLL_CTL_DEL ? *wanted : epoll_event{};
    // libzmq never uses EPOLLET, and Boost.Asio always does.
    if ((event.events & EPOLLET) == 0) event.data.u64 |= (event.events & EPOLLIN) != 0 ? reading_bit : paused_bit;
    if (event.events == 0) event.events = EPOLLET;  // a loss always wakes the thread, but now only once
    return static_cast<int>(::syscall(SYS_epoll_ctl, set, operation, descriptor, &event));
}

extern "C" int epoll_wait(int set, epoll_event* events, int capacity, int timeout_ms) {
    constexpr std::uint32_t loss = EPOLLERR | EPOLLHUP;
    const int count = ::epoll_pwait(set, events, capacity, timeout_ms, nullptr);
    for (auto& event : std::span{events, static_cast<std::size_t>(std::max(count, 0))}) {
        const auto marks = event.data.u64 & (reading_bit | paused_bit);
        if (marks == reading_bit && (event.events & loss) != 0) event.events |= EPOLLIN;
        if (marks != 0) event.events &= ~loss;
        event.data.u64 -= marks;
    }
    return count;
}

// --- Connections that we have accepted ourselves -------------------------------------------------
//
// libzmq can use our listening socket, but not our connections. So its "listener" is a Unix datagram socket, and
// accepting from such a socket receives a descriptor.

namespace {

/// A datagram that carries one descriptor.
class Parcel {
public:
    Parcel() {
        header_.msg_control = control_.data();
        header_.msg_controllen = control_.size();
    }
    Parcel(const Parcel&) = delete;
    Parcel& operator=(const Parcel&) = delete;
    ~Parcel() = default;

    void send(int socket, int descriptor) {
        auto* rights = CMSG_FIRSTHDR(&header_);
        rights->cmsg_len = CMSG_LEN(sizeof descriptor);
        rights->cmsg_level = SOL_SOCKET;
        rights->cmsg_type = SCM_RIGHTS;
        std::memcpy(CMSG_DATA(rights), &descriptor, sizeof descriptor);
        ::sendmsg(socket, &header_, MSG_NOSIGNAL);
    }
    /// Returns -1 if there is no descriptor.
    int receive(int socket) {
        int descriptor = -1;
        if (::recvmsg(socket, &header_, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) return descriptor;
        if (const auto* rights = CMSG_FIRSTHDR(&header_))
            std::memcpy(&descriptor, CMSG_DATA(rights), sizeof descriptor);
        return descriptor;
    }

private:
    alignas(cmsghdr) std::array<char, CMSG_SPACE(sizeof(int))> control_{};
    msghdr header_{};
};

}  // namespace

extern "C" int accept4(int listener, sockaddr* address, socklen_t* length, int flags) {
    const auto accepted = static_cast<int>(::syscall(SYS_accept4, listener, address, length, flags));
    if (accepted >= 0 || errno != EOPNOTSUPP) return accepted;
    const int received = Parcel{}.receive(listener);
    if (received < 0) errno = ECONNABORTED;
    return received;
}

namespace anel {

ConnectionHandover::ConnectionHandover(zmq::socket_t& socket) {
    std::array<int, 2> ends{};
    if (::socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, ends.data()) != 0) throw zmq::error_t{};
    sender_ = Descriptor{ends[0]};
    socket.set(zmq::sockopt::use_fd, ends[1]);  // libzmq closes it
    socket.bind("tcp://127.0.0.1:0");           // the address is not used
}

void ConnectionHandover::pass(const Descriptor& connection) const { Parcel{}.send(sender_.get(), connection.get()); }

}  // namespace anel
