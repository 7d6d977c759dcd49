// The client for monitoring pages lets a server choose its certificate by name.
#include <array>
#include <boost/test/unit_test.hpp>
#include <thread>

#include "common/http/client.hpp"
#include "tests/store/replication/listener.hpp"

namespace anel::testing {
namespace {

/// Returns the ClientHello that a server on the loopback interface receives.
std::string hello_for(const std::string& host) {
    const Descriptor listener{socket(AF_INET, SOCK_STREAM, 0)};
    const Endpoint server{host, listen_on_loopback(listener)};
    const std::jthread client{
        [&] { (void)HttpClient{""}.get(HttpScheme::https, server, "/", std::chrono::minutes{2}); }};
    const Descriptor connection{accept(listener.get(), nullptr, nullptr)};
    std::array<char, 4096> hello{};
    const auto bytes = recv(connection.get(), hello.data(), hello.size(), 0);
    BOOST_REQUIRE(bytes > 0);
    return {hello.data(), static_cast<std::size_t>(bytes)};
}

BOOST_AUTO_TEST_CASE(https_sends_the_name_of_a_server_but_not_its_address) {
    BOOST_TEST(hello_for("localhost").find("localhost") != std::string::npos);
    BOOST_TEST(hello_for("127.0.0.1").find("127.0.0.1") == std::string::npos);
}

}  // namespace
}  // namespace anel::testing
