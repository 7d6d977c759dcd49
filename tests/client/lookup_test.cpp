// Host name resolution. Each connection resolves the name again, and a slow or unknown name does not delay other nodes.
#include <dlfcn.h>
#include <netdb.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <atomic>
#include <boost/test/unit_test.hpp>
#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <thread>
#include <vector>

#include "anel/client.hpp"
#include "client/src/dealer.hpp"
#include "client/src/links.hpp"
#include "common/base/descriptor.hpp"
#include "tests/support/wait_until.hpp"

namespace {

using namespace std::chrono_literals;
using namespace anel;
using namespace anel::client;

/// The names that these tests know, and how often each was asked for.
struct Names {
    std::mutex mutex;
    std::map<std::string, std::string> addresses;
    std::map<std::string, int> asked;

    void set(const std::string& name, std::string address) {
        const std::lock_guard lock{mutex};
        addresses[name] = std::move(address);
    }
    int times(const std::string& name) {
        const std::lock_guard lock{mutex};
        return asked[name];
    }
};
Names names;

/// This name takes as long as the test wants.
constexpr const char* slow_name = "slow.example";
std::atomic<bool> may_end{false};
std::atomic<bool> never_let_end{false};  ///< the test did not get as far as to set `may_end`

/// The answer to one question, however long it takes.
Result<std::string> ask(Resolver& resolver, const std::string& host) {
    std::optional<Result<std::string>> answer;
    testing::wait_until([&] { return (answer = resolver.resolve(host)).has_value(); });
    return *answer;
}

}  // namespace

/// The library's, but for names that end with ".example".
extern "C" int getaddrinfo(const char* host, const char* service, const addrinfo* hints, addrinfo** found) {
    using Lookup = int(const char*, const char*, const addrinfo*, addrinfo**);
    static const auto lookup = reinterpret_cast<Lookup*>(::dlsym(RTLD_NEXT, "getaddrinfo"));
    const std::string name = host == nullptr ? "" : host;
    const bool numbers_only = hints != nullptr && (hints->ai_flags & AI_NUMERICHOST) != 0;
    if (numbers_only || !name.ends_with(".example")) return lookup(host, service, hints, found);
    std::string address;
    {
        const std::lock_guard lock{names.mutex};
        ++names.asked[name];
        address = names.addresses[name];
    }
    if (name == slow_name && !testing::eventually([] { return may_end.load(); })) never_let_end = true;
    return address.empty() ? EAI_NONAME : lookup(address.c_str(), service, hints, found);
}

BOOST_AUTO_TEST_SUITE(lookups)

BOOST_AUTO_TEST_CASE(a_host_name_is_resolved_again_for_each_connection) {
    Resolver resolver;
    const std::string host = "moving.example";
    names.set(host, "127.0.0.11");
    BOOST_TEST(ask(resolver, host).value() == "127.0.0.11");
    names.set(host, "127.0.0.12");
    BOOST_TEST(ask(resolver, host).value() == "127.0.0.12");
}

BOOST_AUTO_TEST_CASE(an_unknown_host_name_is_reported_with_the_reason) {
    Resolver resolver;
    const auto answer = ask(resolver, "nobody.example");
    BOOST_REQUIRE(!answer);
    BOOST_TEST(answer.error().message() == "the name 'nobody.example' cannot be resolved: Name or service not known");
}

BOOST_AUTO_TEST_CASE(a_client_says_which_name_cannot_be_resolved) {
    auto client = Client::open({.nodes = {"missing.example:1"}}).value();
    testing::wait_until([&] {
        return client.last_error()
            .value_or(ClientError{})
            .text.starts_with("the name 'missing.example' cannot be resolved: Name");
    });
}

BOOST_AUTO_TEST_CASE(a_slow_name_lookup_does_not_stop_a_client_from_trying_other_nodes) {
    may_end = false;
    names.set("quick.example", "127.0.0.1");
    const client::Timing timing{.answer_timeout = 40ms};
    auto client = Client::open({.nodes = {std::string{slow_name} + ":1", "quick.example:1"}, .timing = timing}).value();
    testing::wait_until([&] { return names.times("quick.example") >= 2 && names.times(slow_name) > 0; });
    BOOST_TEST(names.times(slow_name) == 1);  // the same question is not asked twice at once
    may_end = true;
}

BOOST_AUTO_TEST_CASE(a_client_closes_without_waiting_for_a_pending_name_lookup) {
    may_end = false;
    const auto before = names.times(slow_name);
    std::optional client{Client::open({.nodes = {std::string{slow_name} + ":1"}}).value()};
    testing::wait_until([&] { return names.times(slow_name) > before; });
    client.reset();
    BOOST_TEST(!never_let_end);
    std::vector<Descriptor> others;
    for (int file = 0; file < 32; ++file) others.emplace_back(::memfd_create("others", MFD_CLOEXEC));
    may_end = true;
    // Time for a look-up to do what it should not. Were it too short, no good client would fail for it.
    std::this_thread::sleep_for(100ms);
    for (const auto& file : others) {
        struct stat status{};
        BOOST_REQUIRE(::fstat(file.get(), &status) == 0);
        BOOST_TEST(status.st_size == 0);
    }
}

BOOST_AUTO_TEST_SUITE_END()

BOOST_AUTO_TEST_CASE(events_do_not_accumulate_on_a_connection_that_is_never_polled) {
    zmq::context_t context;
    Dealer dealer{context};
    dealer.open({"127.0.0.1", 1}, [](zmq::socket_t&) {});
    int events = 0;
    // By default, libzmq reconnects within 200 ms, and reports two events each time.
    for (zmq::pollitem_t item{dealer.monitor().handle(), 0, ZMQ_POLLIN, 0}; zmq::poll(&item, 1, 400ms) > 0;) {
        while (dealer.next_event()) ++events;
        BOOST_REQUIRE_LE(events, 2);
    }
}
