// A virtual network that delays packets between network namespaces, each of which stands in for a machine. Linux can
// add such delays itself only if the netem module is available.
//
//   virtual_network DELAY_US NAMESPACE...     DELAY_US is the one-way delay
//
// The Nth machine gets the device `wire` with the address 10.79.0.N. A line is printed once all devices exist. A digit
// N on standard input disconnects or reconnects machine N. The network is removed when standard input ends.
#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <netinet/ip.h>
#include <poll.h>
#include <sched.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <array>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <deque>
#include <string>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

struct Packet {
    Clock::time_point due;
    std::size_t from;
    std::size_t to;
    std::vector<char> bytes;
};

/// Of what the kernel puts before each packet (struct virtio_net_hdr). With it packets come as large as TCP makes them;
/// a network card would cut them into pieces of 1,500 bytes.
constexpr std::size_t header_bytes = 10;
constexpr std::size_t packet_bytes_max = header_bytes + 65'536;

[[noreturn]] void end(const char* what) {
    std::perror(what);
    std::exit(1);
}

int open_wire(const char* name_space, std::size_t number) {
    const int there = open(name_space, O_RDONLY | O_CLOEXEC);
    if (there < 0 || setns(there, CLONE_NEWNET) != 0) end(name_space);
    close(there);
    const int wire = open("/dev/net/tun", O_RDWR | O_NONBLOCK | O_CLOEXEC);
    ifreq device{};
    std::strcpy(device.ifr_name, "wire");
    device.ifr_flags = IFF_TUN | IFF_NO_PI | IFF_VNET_HDR;
    if (wire < 0 || ioctl(wire, TUNSETIFF, &device) != 0 || ioctl(wire, TUNSETOFFLOAD, TUN_F_CSUM | TUN_F_TSO4) != 0) {
        end("/dev/net/tun");
    }
    const auto setup = "ip address add 10.79.0." + std::to_string(number) +
                       "/24 dev wire && ip link set wire txqueuelen 10000 up && ip link set lo up";
    if (std::system(setup.c_str()) != 0) end("ip");
    return wire;
}

/// The number of the machine that this packet is for.
std::size_t target(const std::vector<char>& bytes) {
    iphdr packet{};
    if (bytes.size() < header_bytes + sizeof packet) return 0;
    std::memcpy(&packet, bytes.data() + header_bytes, sizeof packet);
    return packet.version == 4 ? ntohl(packet.daddr) & 0xff : 0;
}

}  // namespace

int main(int argc, char** argv) {
    if (argc < 3) return 2;
    const std::chrono::microseconds delay{std::stol(argv[1])};
    std::vector<pollfd> places{{STDIN_FILENO, POLLIN, 0}};  // machine N is at index N
    for (std::size_t number = 1; number + 1 < static_cast<std::size_t>(argc); ++number) {
        places.push_back({open_wire(argv[number + 1], number), POLLIN, 0});
    }
    // A real network does not wait for a processor.
    const sched_param first{1};
    sched_setscheduler(0, SCHED_FIFO, &first);
    std::puts("ready");
    std::fflush(stdout);

    std::vector<bool> is_cut(places.size());
    std::deque<Packet> in_flight;
    std::vector<char> buffer(packet_bytes_max);
    while (true) {
        timespec wait{3600, 0};
        if (!in_flight.empty()) {
            const auto left = std::max(Clock::duration{0}, in_flight.front().due - Clock::now());
            wait = {left / std::chrono::seconds{1}, (left % std::chrono::seconds{1}).count()};
        }
        if (ppoll(places.data(), places.size(), &wait, nullptr) < 0) end("ppoll");
        if (places[0].revents != 0) {
            char digit = 0;
            if (read(STDIN_FILENO, &digit, 1) <= 0) return 0;
            const auto number = static_cast<std::size_t>(digit - '0');
            if (number < is_cut.size()) is_cut[number] = !is_cut[number];
        }
        const auto now = Clock::now();
        for (std::size_t from = 1; from < places.size(); ++from) {
            if (places[from].revents == 0) continue;
            const auto got = read(places[from].fd, buffer.data(), buffer.size());
            if (got <= 0) continue;
            Packet packet{now + delay, from, 0, {buffer.begin(), buffer.begin() + got}};
            packet.to = target(packet.bytes);
            if (packet.to > 0 && packet.to < places.size()) in_flight.push_back(std::move(packet));
        }
        for (; !in_flight.empty() && in_flight.front().due <= now; in_flight.pop_front()) {
            const auto& packet = in_flight.front();
            if (is_cut[packet.from] || is_cut[packet.to]) continue;
            // What a machine cannot take now is lost, as in any network.
            [[maybe_unused]] const auto taken = write(places[packet.to].fd, packet.bytes.data(), packet.bytes.size());
        }
    }
}
