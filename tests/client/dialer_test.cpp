// Which connections the dialer opens while every node accepts them and then says nothing.
#include "client/src/session/dialer.hpp"

#include <boost/test/unit_test.hpp>
#include <map>

using namespace anel;
using namespace anel::client;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_CASE(the_dialer_finds_a_new_node_in_the_next_turn_however_many_are_frozen) {
    std::vector<std::string> running{"a:1", "b:1", "c:1", "d:1", "e:1"};
    Dialer dialer{{"a:1", "b:1", "c:1", "d:1", "e:1", "folder"}, 0, {}, 1};
    dialer.set_directory([&] { return running; });
    std::map<std::string, std::vector<Instant>> opened;
    for (Instant now{}; now < Instant{14s}; now = dialer.due()) {
        if (now >= Instant{10s} && running.size() == 5) running.emplace_back("new:1");
        Actions actions;
        dialer.dial(now, actions);
        for (const auto& action : actions) {
            const auto* open = std::get_if<OpenLink>(&action);
            if (open == nullptr) continue;
            opened[open->node].push_back(now);
            dialer.find(open->link)->is_accepted = true;
        }
    }
    for (const auto& node : running) BOOST_REQUIRE(opened[node].size() == 1U);
    BOOST_TEST((opened["new:1"].front() < Instant{11'500ms}));
}
