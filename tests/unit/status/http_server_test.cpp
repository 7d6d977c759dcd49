// The HTTP server on loopback, with more requests than it can answer.
#include "ring/status/http_server.hpp"

#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <boost/test/unit_test.hpp>
#include <filesystem>
#include <mutex>
#include <thread>

#include "common/descriptor.hpp"

using namespace anel;

BOOST_AUTO_TEST_CASE(requests_beyond_a_limit_wait_in_the_kernel_and_all_are_answered) {
    const auto open_files = [] { return std::ranges::distance(std::filesystem::directory_iterator{"/proc/self/fd"}); };
    std::vector<Descriptor> clients(300);
    for (auto& client : clients) client = Descriptor{socket(AF_INET, SOCK_STREAM, 0)};
    std::mutex one_at_a_time;
    std::ptrdiff_t most = 0;
    const auto slowly = [&](std::string_view) {
        const std::lock_guard lock{one_at_a_time};
        std::this_thread::sleep_for(std::chrono::milliseconds{2});
        most = std::max(most, open_files());
        return HttpAnswer{};
    };
    PictureStream pictures{0};
    std::uint16_t port = 9100;
    auto server = HttpServer::start({"127.0.0.1"}, port, "token", pictures, slowly);
    while (!server && ++port < 9200) server = HttpServer::start({"127.0.0.1"}, port, "token", pictures, slowly);
    BOOST_REQUIRE(server.has_value());
    const auto before = open_files();

    const sockaddr_in at{AF_INET, htons(port), {htonl(INADDR_LOOPBACK)}, {}};
    const std::string_view request = "GET /healthz HTTP/1.1\r\n\r\n";
    for (const auto& client : clients) {
        BOOST_REQUIRE(connect(client.get(), reinterpret_cast<const sockaddr*>(&at), sizeof at) == 0);
        BOOST_REQUIRE(send(client.get(), request.data(), request.size(), MSG_NOSIGNAL) > 0);
    }
    for (const auto& client : clients) {
        std::array<char, 12> answer{};
        BOOST_REQUIRE(recv(client.get(), answer.data(), answer.size(), MSG_WAITALL) > 0);
        BOOST_TEST(std::string_view(answer.data(), answer.size()) == "HTTP/1.1 200");
    }
    server->reset();
    BOOST_TEST(most - before < 50);
}
