// How a node assesses the cluster's health from the responses of the servers and the other nodes.
#include "programs/aneld/monitoring/cluster_health.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;

BOOST_AUTO_TEST_SUITE(cluster_health)

namespace {

LogReplicas with_second(LogReplicas::Replica second, std::uint64_t last = 7) {
    return {.wanted = 3, .last = last, .replicas = {{"a", false, 0}, std::move(second)}};
}

template <class... Seen>
void see_often(ClusterHealth& health, const Seen&... seen) {
    for (unsigned refresh = 0; refresh < 3 * ClusterHealth::polls_before_warning; ++refresh) health.observe(seen...);
}

bool says(const ClusterHealth& health, const char* words) {
    const auto lines = health.warnings();
    return lines.size() == 1 && lines.front().find(words) != std::string::npos;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_replica_counts_as_missing_only_after_a_while) {
    ClusterHealth health;
    for (unsigned refresh = 1; refresh < ClusterHealth::polls_before_warning; ++refresh)
        health.observe(with_second({"b", true, 0}));
    BOOST_TEST(health.warnings().empty());
    health.observe(with_second({"b", true, 0}));
    BOOST_TEST(says(health, "The server b is not replicating"));
    BOOST_TEST(health.copies() == 2U);
    health.observe(with_second({"b", false, 0}));
    BOOST_TEST(health.warnings().empty());
    BOOST_TEST(health.copies() == 3U);
}

BOOST_AUTO_TEST_CASE(a_replica_may_lag_by_a_few_entries_only_while_the_log_grows) {
    ClusterHealth health;
    for (std::uint64_t last = 1; last < 10; ++last) health.observe(with_second({"b", false, 2}, last));
    BOOST_TEST(health.warnings().empty());
    see_often(health, with_second({"b", false, 2}));
    BOOST_TEST(says(health, "The server b is behind"));
}

BOOST_AUTO_TEST_CASE(a_removed_server_counts_as_a_missing_replica) {
    ClusterHealth health;
    health.observe(LogReplicas{.wanted = 3, .last = 1, .replicas = {{"a", false, 0}}});
    BOOST_TEST(says(health, "was removed"));
}

BOOST_AUTO_TEST_CASE(a_leading_server_without_followers_does_not_count_as_a_quorum) {
    const LogReplicas alone{.wanted = 3, .last = 1, .replicas = {{"a", true, 0}, {"b", true, 0}}};
    for (const auto& answer : {std::optional{alone}, std::optional<LogReplicas>{}}) {
        ClusterHealth health;
        health.observe(answer);
        BOOST_TEST(health.reaches_quorum());
        see_often(health, answer);
        BOOST_TEST(!health.reaches_quorum());
        BOOST_TEST(says(health, "cannot find a working leader"));
    }
}

BOOST_AUTO_TEST_CASE(a_server_is_unreachable_only_if_it_does_not_answer) {
    using Servers = std::vector<ServerHealth>;
    ClusterHealth health;
    see_often(health, with_second({"b", true, 0}));
    health.observe(Servers{{"a:4222", true, "a"}, {"b:4222", false}});
    BOOST_TEST(says(health, "The server b is unreachable"));
    for (const auto& servers :
         {Servers{{"a:4222", true}, {"b:4222", true}}, Servers{{"a:4222", false}, {"b:4222", true, "b"}}}) {
        health.observe(servers);
        BOOST_TEST(says(health, "The server b is not replicating"));
    }
    health.observe(Servers{{"b:4222", true, "b", "write error"}});
    BOOST_TEST(
        health.warnings().front().starts_with("the server b is running, but its /healthz reports \"write error\""));
    see_often(health, with_second({"b", false, 0}));
    see_often(health, with_second({"b", true, 0}));
    BOOST_TEST(says(health, "The server b is not replicating"));  // the old error is forgotten
}

BOOST_AUTO_TEST_CASE(a_healthy_log_does_not_hide_a_weak_key_stream_or_an_unusable_server) {
    const auto whole = with_second({"b", false, 0});
    ClusterHealth health;
    health.observe(whole);
    const auto survey = [&](const std::optional<LogReplicas>& keys, const ServerHealth& second = {"b:4222", true}) {
        see_often(health, std::vector<ServerHealth>{{.address = "a:4222", .answers = true, .keys = keys}, second});
        BOOST_TEST(health.suspects_servers() == !health.warnings().empty());
        return health;
    };
    BOOST_TEST(says(survey(with_second({"b", true, 0})), "only 2 of 3 replicas of the key stream"));
    BOOST_TEST(says(survey(std::nullopt), "the key stream has no working leader"));
    BOOST_TEST(says(survey(LogReplicas{.wanted = 1, .replicas = {}}), "--replicas 3"));
    BOOST_TEST(says(survey(whole, {"b:4222"}), "the server at b:4222 does not answer"));
    BOOST_TEST(says(survey(whole, {.address = "b:4222", .answers = true, .refusal = "expired"}), "expired"));
    BOOST_TEST(survey(whole).warnings().empty());
    health.observe(std::vector<ServerHealth>{{.address = "a:4222", .answers = true, .keys = whole}});
    BOOST_TEST(health.warnings().empty());  // one address may be a load balancer
}

BOOST_AUTO_TEST_CASE(a_growing_log_proves_that_the_servers_have_a_quorum) {
    ClusterHealth health;
    for (std::uint64_t poll = 0; poll < 12; ++poll) {
        health.observe(LogReplicas{.wanted = 3, .last = poll / 2, .replicas = {{"a", true, 0}, {"b", true, 0}}});
        BOOST_TEST(health.reaches_quorum());
    }
}

BOOST_AUTO_TEST_CASE(a_leading_server_counts_as_working_while_it_stores_rounds) {
    const std::optional<LogReplicas> no_response;
    ClusterHealth health;
    for (std::uint64_t poll = 0; poll < 12; ++poll) {
        health.observe(no_response);
        health.observe(Round{poll / 2});
        BOOST_TEST(health.warnings().empty());
    }
    see_often(health, no_response);
    health.observe(Round{5});
    BOOST_TEST(says(health, "cannot find a working leader"));
}

BOOST_AUTO_TEST_CASE(the_warning_blames_the_link_ports_only_if_the_nodes_reach_each_other) {
    using Outsiders = std::map<NodeId, ClusterHealth::NodeOutsideView>;
    const std::set<NodeId> none;
    const std::string own = "10.0.0.1:6";
    ClusterHealth health;
    see_often(health, Outsiders{{NodeId{2}, {"10.0.2.15:6", false, true}}}, none, own, true);
    BOOST_TEST(says(health, "node 2 is running, but cannot be reached at 10.0.2.15:6"));
    see_often(health, Outsiders{{NodeId{2}, {"10.0.0.3:6", true, false}}}, none, own, true);
    BOOST_TEST(says(health, "cannot reach this one at 10.0.0.1:6"));
    see_often(health, Outsiders{{NodeId{2}, {"10.0.0.3:6", true, true}}}, none, own, true);
    BOOST_TEST(says(health, "ANEL_LINK_PORTS"));
    health.observe(Outsiders{}, none, own, false);
    BOOST_TEST(health.warnings().empty());
}

BOOST_AUTO_TEST_CASE(the_warning_blames_the_nats_servers_if_heartbeats_are_missing) {
    const std::map<NodeId, ClusterHealth::NodeOutsideView> outsiders{{NodeId{2}, {"10.0.0.3:6", true, true}}};
    const std::set unheard{NodeId{0}};
    ClusterHealth health;
    health.observe(outsiders, unheard, "", true);
    BOOST_TEST(health.warnings().empty());
    for (int turn = 0; turn < 2; ++turn) see_often(health, outsiders, unheard, "", true);
    BOOST_TEST(says(health, "receives no heartbeats from node 0 through the NATS servers"));
    health.observe(outsiders, {}, "", false);
    BOOST_TEST(health.warnings().empty());
}

BOOST_AUTO_TEST_SUITE_END()
