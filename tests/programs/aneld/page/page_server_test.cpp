// The status page's HTTP server, on the loopback interface.
#include "programs/aneld/page/page_server.hpp"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <boost/test/unit_test.hpp>
#include <filesystem>
#include <thread>

#include "common/base/descriptor.hpp"
#include "tests/support/wait_until.hpp"

using namespace anel;

namespace {

struct OnLoopback {
    explicit OnLoopback(const PageServer::Handler& handler) {
        while (!server) {
            BOOST_REQUIRE(++port < 9200);
            if (auto started = PageServer::start({"127.0.0.1"}, port, "token", refusals, handler))
                server = std::move(*started);
        }
    }
    void ask(const Descriptor& client) const {
        const sockaddr_in at{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
        const std::string_view request = "GET /healthz HTTP/1.1\r\n\r\n";
        const timeval at_most{testing::timeout.count(), 0};
        BOOST_REQUIRE(setsockopt(client.get(), SOL_SOCKET, SO_RCVTIMEO, &at_most, sizeof at_most) == 0);
        BOOST_REQUIRE(connect(client.get(), reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
        BOOST_REQUIRE(send(client.get(), request.data(), request.size(), MSG_NOSIGNAL) > 0);
    }
    RefusalLog refusals;
    std::uint16_t port = 9100;
    std::unique_ptr<PageServer> server;
};

std::string status_line_of(const Descriptor& client) {
    std::string line(12, '\0');
    BOOST_REQUIRE(recv(client.get(), line.data(), line.size(), MSG_WAITALL) > 0);
    return line;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_handler_that_throws_fails_only_its_own_request) {
    const OnLoopback page{[](std::string_view, MessageText) -> HttpResponse { throw std::runtime_error{"no page"}; }};
    const Descriptor client{socket(AF_INET, SOCK_STREAM, 0)};
    page.ask(client);
    BOOST_TEST(status_line_of(client) == "HTTP/1.1 500");
}

BOOST_AUTO_TEST_CASE(requests_beyond_the_connection_limit_are_delayed_but_answered) {
    const auto open_files = [] { return std::ranges::distance(std::filesystem::directory_iterator{"/proc/self/fd"}); };
    std::vector<Descriptor> clients(300);
    for (auto& client : clients) client = Descriptor{socket(AF_INET, SOCK_STREAM, 0)};
    std::ptrdiff_t most = 0;
    const auto slowly = [&](std::string_view, MessageText) {
        std::this_thread::sleep_for(std::chrono::milliseconds{2});
        most = std::max(most, open_files());
        return HttpResponse{};
    };
    OnLoopback page{slowly};
    const auto before = open_files();

    for (const auto& client : clients) page.ask(client);
    for (const auto& client : clients) BOOST_TEST(status_line_of(client) == "HTTP/1.1 200");
    page.server.reset();
    // The server has 48 connections at most. It accepts one more before it cuts another, while we count.
    BOOST_TEST(most - before <= 48 + 2);
}
