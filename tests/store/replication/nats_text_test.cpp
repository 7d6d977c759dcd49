// Parsing the responses of NATS servers, and of other programs that may be listening on their ports.
#include "store/replication/nats/nats_text.hpp"

#include <boost/test/unit_test.hpp>

#include "common/text/base64.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(nats_text)

BOOST_AUTO_TEST_CASE(a_stream_from_a_newer_release_is_reported_as_such) {
    StreamFacts stream;
    stream.description = "anel ledger with other words layout 99";
    const auto error = description_of(stream, {}).error();
    BOOST_TEST(error.cause.find("is newer than this program (it has format version 99") != std::string::npos);
    BOOST_TEST(error.hint.text == "do not modify it; upgrade Anel");
}

BOOST_AUTO_TEST_CASE(a_stream_with_an_older_layout_is_reported_as_such) {
    StreamFacts stream;
    stream.description = "anel ledger 0000000000000007 jsonl after round 0 0000000000000000 layout 6";
    BOOST_TEST((description_of(stream, {}).value().format == OutputFormat::jsonl));
    stream.description.back() = '5';
    BOOST_TEST(description_of(stream, {}).error().cause.find("created by an older version") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_node_announcement_lists_its_release_and_tolerates_extra_fields) {
    const Announcement told{"lives", {2}, 5, {{9}, "a:6000", "a:5000", "key", "1.0.0", {7, 8}}, {3}};
    BOOST_TEST((parse_announcement(to_text(told) + " later words").value().node == told.node));
    BOOST_TEST(parse_announcement(to_text(Announcement{"lives", {2}, 5, {}})).has_value());
}

BOOST_AUTO_TEST_CASE(only_a_newly_stored_entry_counts_as_an_ack) {
    BOOST_TEST(position_of(parse_answer(R"({"stream": "ANEL_a", "seq": 7})")).value_or(0) == 7);
    BOOST_TEST(position_of(parse_answer(R"({"seq": 7, "duplicate": false})")).value_or(0) == 7);
    for (const auto* text :
         {R"({"seq": 7, "duplicate": true})", R"({"seq": 7, "duplicate": 1})", R"({"error": {}, "seq": 7})",
          R"({"seq": 0})", R"({"seq": "7"})", R"({"seq": -1})", "[7]", ""}) {
        BOOST_TEST(!position_of(parse_answer(text)), text);
    }
}

BOOST_AUTO_TEST_CASE(a_full_server_is_an_error_but_a_lost_append_race_is_not) {
    BOOST_TEST(
        !parse_answer(R"({"error": {"err_code": 10071, "description": "wrong last sequence: 4"}})").is_refusal());
    BOOST_TEST(!parse_answer(R"({"seq": 7})").is_refusal());
    const auto full = parse_answer(R"({"error": {"err_code": 10023, "description": "insufficient resources"}})");
    BOOST_TEST(full.is_refusal());
    BOOST_TEST(refusal_in(full).message().starts_with(
        "the servers report \"insufficient resources\": a ledger reserves 4 GiB"));
}

BOOST_AUTO_TEST_CASE(a_server_monitoring_page_without_sync_settings_is_inconclusive) {
    constexpr auto varz = R"({"version": "2.15.1", "server_name": "a", "jetstream": {}})";
    const auto good = parse_server_facts(varz, R"({"config": {"store_dir": "/data", "sync_always": true}})");
    BOOST_TEST((good && good->name == "a" && good->version == "2.15.1" && good->syncs_always));
    for (const auto* jsz : {R"({"disabled": true, "config": {"max_storage": 0}})", R"({"config": true})", ""}) {
        BOOST_TEST(!parse_server_facts(varz, jsz), jsz);
    }
    for (const auto* jsz :
         {R"({"config": {"store_dir": "/data"}})", R"({"config": {"store_dir": "/data", "sync_always": "yes"}})"}) {
        BOOST_TEST(!parse_server_facts(varz, jsz).value().syncs_always, jsz);
        BOOST_TEST(!parse_server_facts(R"({"version": 2})", jsz));
    }
}

BOOST_AUTO_TEST_CASE(a_standalone_leaf_node_is_not_a_cluster) {
    const auto is_clustered = [](const std::string& cluster) {
        const auto info = R"({"config": {"num_replicas": 1}, "state": {}, "cluster": )" + cluster + "}";
        return stream_facts_of(parse_answer(info)).value().is_clustered;
    };
    BOOST_TEST(is_clustered(R"({"name": "east", "leader": "a"})"));
    BOOST_TEST(!is_clustered(R"({"leader": "a"})"));
    BOOST_TEST(!is_clustered(R"({"name": "a", "leader": "a"})"));
}

BOOST_AUTO_TEST_CASE(both_formats_of_a_delivered_nats_message_are_parsed) {
    for (const auto* subject : {"$JS.ACK.ANEL_a.c.1.70.2.99.0", "$JS.ACK._.hash.ANEL_a.c.1.70.2.99.0"}) {
        const auto delivery = parse_delivery(subject);
        BOOST_TEST((delivery && delivery->position == 70 && delivery->number == 2), subject);
    }
    BOOST_TEST(!parse_delivery("$JS.FC.ANEL_a.c.1.70.2.99.0"));
}

BOOST_AUTO_TEST_CASE(an_entry_is_misplaced_if_it_does_not_follow_its_expected_predecessor) {
    const auto misplaced = [](std::uint64_t position, std::string_view headers) {
        std::string encoded;
        append_base64(encoded, headers);
        JetStreamAnswer got;
        got.body["message"] = {{"seq", position}, {"hdrs", encoded}};
        return entry_of(got).value().misplaced;
    };
    constexpr auto after_7 = "NATS/1.0\r\nNats-Expected-Last-Sequence: 7\r\nNats-Expected-Stream: ANEL_a\r\n\r\n";
    BOOST_TEST(!misplaced(8, after_7));
    BOOST_TEST(misplaced(9, after_7));
    BOOST_TEST(misplaced(7, after_7));
    BOOST_TEST(!misplaced(9, "NATS/1.0\r\nNats-Expected-Stream: ANEL_a\r\n\r\n"));
    BOOST_TEST(!misplaced(9, ""));
}

BOOST_AUTO_TEST_CASE(the_free_space_of_an_account_allows_for_the_number_of_replicas) {
    const auto room = [](const char* text) { return free_space_of_account(parse_answer(text), 3).value_or(1); };
    BOOST_TEST(room(R"({"reserved_storage": 30, "limits": {"max_storage": 90}})") == 20U);
    BOOST_TEST(room(R"({"tiers": {"R3": {"reserved_storage": 30, "limits": {"max_storage": 90}}}})") == 60U);
    BOOST_TEST(!free_space_of_account(parse_answer(R"({"limits": {"max_storage": -1}})"), 3));
}

BOOST_AUTO_TEST_CASE(address_options_are_parsed_even_if_the_password_contains_separators) {
    constexpr auto text = "tls://me:a/b?c@a:1,b:2/orders?ca=/run/anel@0/ca.pem&creds=/x&unchecked";
    const auto address = parse_engine_address(text).value();
    BOOST_TEST((address.servers == std::vector<std::string>{"tls://me:a/b?c@a:1", "tls://b:2"}));
    BOOST_TEST(
        (address.name == "orders" && address.ca == "/run/anel@0/ca.pem" && address.creds == "/x" && address.unchecked));
    BOOST_TEST(hide_passwords(text) == "tls://***@a:1,b:2/orders?ca=/run/anel@0/ca.pem&creds=/x&unchecked");
    for (const std::string options : {"creds=SUSECRET", "password=SECRET", "cred=/etc/SECRET", "key=/SECRET", ""}) {
        BOOST_TEST(!parse_engine_address("nats://a:1/orders?" + options), options);
        BOOST_TEST(hide_passwords("nats://a:1/orders?" + options).find("SECRET") == std::string::npos, options);
    }
}

BOOST_AUTO_TEST_CASE(a_repeated_warning_is_logged_only_when_it_starts_and_ends) {
    std::vector<std::string> said;
    Warnings warnings{[&](const std::string& line) { said.push_back(line); },
                      [&](const std::string& line) { said.push_back("over: " + line); }};
    const Warnings::Clock::time_point first;
    const auto again = first + std::chrono::seconds{1};
    warnings.report({.cause = "refused"}, first);
    warnings.report({.cause = "refused"}, again);
    warnings.set("settings", Error{.cause = "no sync", .hint = "set it"});
    BOOST_TEST(warnings.all(first + Warnings::time_to_live).size() == 2U);
    BOOST_TEST(warnings.all(again + Warnings::time_to_live).size() == 1U);
    warnings.set("settings", std::nullopt);
    BOOST_TEST(warnings.all().empty());
    BOOST_TEST((said == std::vector<std::string>{"refused", "no sync: set it", "over: refused", "over: no sync"}));
}

BOOST_AUTO_TEST_SUITE_END()
