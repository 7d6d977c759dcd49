// Access control for the status page. It is tested here because end-to-end tests cannot connect from another machine.
#include "programs/aneld/page/page_server.hpp"

#include <boost/test/unit_test.hpp>
#include <map>

using namespace anel;

namespace {

using Headers = std::map<std::string, std::string>;

/// 200 if the request is let in.
int status_of(const std::string& address, const Headers& headers) {
    const auto header = [&](const char* name) -> std::optional<std::string_view> {
        if (!headers.contains(name)) return std::nullopt;
        return headers.at(name);
    };
    RefusalLog refusals;
    return check_access({address, "/status", "", header}, "secret", refusals).value_or(HttpResponse{}).status;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_remote_client_needs_the_access_token_even_if_it_asks_for_localhost) {
    for (const auto* address : {"192.0.2.1", "2001:db8::1", "-"}) {
        BOOST_TEST(status_of(address, {}) == 401, address);
        BOOST_TEST(status_of(address, {{"Host", "localhost"}}) == 401, address);
        BOOST_TEST(status_of(address, {{"Host", "192.0.2.2:8080"}}) == 401, address);
        BOOST_TEST(status_of(address, {{"Authorization", "Bearer secret"}}) == 200, address);
    }
    for (const auto* address : {"127.0.0.1", "::1"})
        BOOST_TEST(status_of(address, {{"Host", "localhost"}}) == 200, address);
}
