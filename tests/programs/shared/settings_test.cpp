// The node's settings: the precedence of their sources, and the errors for invalid values.
#include <boost/test/unit_test.hpp>

#include "common/text/lines.hpp"
#include "programs/shared/cli/quantity.hpp"
#include "programs/shared/settings/command_line.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "tests/support/error_text.hpp"

using namespace anel;

BOOST_AUTO_TEST_SUITE(settings)

namespace {

std::string error_of(const std::vector<Source>& sources) {
    const auto settled = resolve_settings(sources);
    return settled ? "" : settled.error().message();
}

}  // namespace

BOOST_AUTO_TEST_CASE(by_default_a_node_chooses_its_id_and_its_ports) {
    const auto settings = resolve_settings({});
    BOOST_REQUIRE(settings);
    BOOST_TEST(!settings->id);
    BOOST_TEST(settings->port == 0);
    BOOST_TEST(settings->cluster_port == 0);
}

BOOST_AUTO_TEST_CASE(flags_override_the_environment_which_overrides_the_file) {
    const auto settings =
        resolve_settings({{"flag", {{"port", "1"}}},
                          {"environment", {{"port", "2"}, {"hop_delay_ms", "2"}}},
                          {"file x", {{"port", "3"}, {"hop_delay_ms", "3"}, {"segment_bytes", "300KiB"}}}});
    BOOST_REQUIRE(settings);
    BOOST_TEST(settings->port == 1);
    BOOST_TEST((settings->hop_delay == std::chrono::milliseconds{2}));
    BOOST_TEST(settings->node.segment_bytes == 307'200);
}

BOOST_AUTO_TEST_CASE(sizes_and_durations_accept_human_readable_units) {
    constexpr std::uint64_t gib = 1 << 30;
    for (const auto* text : {"20G", "20g", "20Gi", "20GiB", "20 GiB", "20  G ", "20480M", "21474836480"}) {
        BOOST_TEST(parse_bytes(text).value_or(0) == 20 * gib, text);
    }
    BOOST_TEST(parse_bytes("20GB").value() == 20'000'000'000U);
    BOOST_TEST(parse_bytes("1.5T").value() == 1536 * gib);
    for (const auto* text : {"", "G", "-1G", "1.G", ".5G", "1.2.3G", "1.000", "1,5G", "20X", "1e3", "99999999T"}) {
        BOOST_TEST(!parse_bytes(text), text);
    }
    const auto days = [](const char* text) { return parse_duration(text, std::chrono::days{1}).value_or(0); };
    for (const auto* text : {"14", "14d", "14 days", "2w", "336h"}) BOOST_TEST(days(text) == 14U, text);
    BOOST_TEST(days("1y") == 365U);
    for (const auto* text : {"6m", "6 months", "12h", "1.5d", "14G"}) BOOST_TEST(days(text) == 0U, text);
    for (const std::uint64_t bytes : {0UL, 1UL, 1000UL, 4097UL, 20 * gib, 20'000'000'000UL}) {
        BOOST_TEST(parse_bytes(bytes_text(bytes)).value() == bytes);
    }
    BOOST_TEST(seconds_text(86'400) + seconds_text(5400) + seconds_text(61) == "1d90m61s");
}

BOOST_AUTO_TEST_CASE(a_node_warns_only_about_explicit_settings_that_have_no_effect) {
    const auto stored = with_values({}, {"flag", {{"retention_bytes", "8G"}, {"retention_days", "30"}}}).value();
    const auto warnings = [&](Values values) {
        auto node = resolve_settings({{"flag", std::move(values)}}).value();
        node.node.rotation = stored.rotation_in_force();
        return warnings_about(node, stored);
    };
    BOOST_TEST(warnings({}).empty());
    BOOST_TEST(warnings({{"retention_days", "30d"}, {"output_bytes", "0"}, {"output_seconds", "1d"}}).empty());
    const auto said = warnings({{"retention_days", "0"}, {"retention_bytes", "1G"}, {"compress", "off"}});
    BOOST_REQUIRE(said.size() == 1U);
    BOOST_TEST(said[0].ends_with("anel settings shared_data --retention-bytes 1GiB --retention-days 0"), said[0]);
    Settings on_nats;
    on_nats.node.remote_ledger = true;
    BOOST_TEST(warnings_about(on_nats, stored).at(0).ends_with("restart it"));
    BOOST_TEST(!with_values(stored, {"flag", {{"output_seconds", "1w"}}}));
}

BOOST_AUTO_TEST_CASE(the_error_for_an_invalid_setting_names_its_source_and_allowed_range) {
    for (const auto& setting : setting_table()) {
        const std::string bad = setting.name == "data" ? std::string(1, '\0') : "~no~";
        const auto text = error_of({{"flag", {{setting.name, bad}}}});
        BOOST_TEST(text.find(setting.name) != std::string::npos);
        BOOST_TEST(text.find(bad) != std::string::npos);
        BOOST_TEST(text.find("from flag") != std::string::npos);
        BOOST_TEST(text.find(setting.allowed) != std::string::npos);
        BOOST_TEST(text.find('\n') == std::string::npos);
    }
}

BOOST_AUTO_TEST_CASE(the_advertised_host_must_be_one_name_or_address_without_a_port) {
    const auto good = [](const char* host) { return error_of({{"flag", {{"advertise", host}}}}).empty(); };
    for (const auto* host : {"a", "host-a.net_x", "10.0.0.1", "::1"}) BOOST_TEST(good(host), host);
    for (const auto* host : {"", "a:1", "a b", "a,b", "[::1]", "*", "0.0.0.0", "::"}) BOOST_TEST(!good(host), host);
}

BOOST_AUTO_TEST_CASE(incompatible_values_are_rejected) {
    const auto refused = [](Values values, const char* word) {
        const auto text = error_of({{"flag", std::move(values)}});
        return text.find(word) != std::string::npos && text.find("must be") != std::string::npos;
    };
    const Values ports{{"port", "5000"}, {"cluster_port", "5100"}, {"http_port", "8080"}};
    const auto with = [&](const char* key, const char* port) {
        auto values = ports;
        values[key] = port;
        return values;
    };
    BOOST_TEST(refused(with("port", "5100"), "port"));
    BOOST_TEST(refused(with("http_port", "5000"), "http_port"));
    BOOST_TEST(refused(with("http_port", "5100"), "http_port"));
    for (const auto* taken : {"5000", "5100", "8080"}) {
        BOOST_TEST(refused(with("feed_port", taken), "feed_port"));
    }
    BOOST_TEST(refused({{"memory_bytes", "229MiB"}}, "at least 230MiB"));
    BOOST_TEST(error_of({{"flag", {{"memory_bytes", "230MiB"}}}}).empty());
    BOOST_TEST(refused({{"sessions", "10000000"}}, "too small for message_bytes = 1048576 and sessions = 10000000"));
    BOOST_TEST(refused({{"message_bytes", "32MiB"}}, "memory_bytes"));
}

BOOST_AUTO_TEST_CASE(unset_settings_have_their_default_values) {
    const auto settings = resolve_settings({});
    BOOST_REQUIRE(settings);
    const NodeConfig usual;
    const auto& node = settings->node;
    BOOST_TEST((node.client_limits == usual.client_limits));
    BOOST_TEST(node.token_bytes == usual.token_bytes);
    BOOST_TEST(node.pending_bytes >= usual.pending_bytes);
    BOOST_TEST(node.checkpoint_bytes == usual.checkpoint_bytes);
    BOOST_TEST(node.checkpoint_rounds == usual.checkpoint_rounds);
    BOOST_TEST(settings->connections > 10'000U);
}

/// The least and the most that is allowed, with what it takes of the other.
const std::vector<Values> extreme_sizes{{{"message_bytes", "1KiB"}, {"memory_bytes", "193MiB"}},
                                        {{"memory_bytes", "256MiB"}},
                                        {{"message_bytes", "1KiB"}, {"memory_bytes", "64GiB"}},
                                        {{"message_bytes", "32MiB"}, {"memory_bytes", "5GiB"}},
                                        {{"message_bytes", "32MiB"}, {"memory_bytes", "64GiB"}},
                                        {{"segment_bytes", "64KiB"}},
                                        {{"segment_bytes", "16GiB"}}};

BOOST_AUTO_TEST_CASE(size_limits_stay_consistent_with_each_other_for_any_settings) {
    for (const auto& values : extreme_sizes) {
        const auto settings = resolve_settings({{"flag", values}});
        BOOST_REQUIRE_MESSAGE(settings, error_text(settings));
        const auto& node = settings->node;
        const auto& client = node.client_limits;
        BOOST_TEST(client.message_bytes < client.batch_bytes);
        BOOST_TEST(client.batch_bytes <= client.window_bytes);
        BOOST_TEST(client.batch_bytes <= node.token_bytes);
        BOOST_TEST(client.window_bytes <= node.pending_bytes);
        BOOST_TEST(2 * client.batch_bytes <= settings->unread_bytes);
        BOOST_TEST(settings->unread_bytes + 2 * node.pending_bytes < settings->cut_above_bytes);
        BOOST_TEST(settings->cut_above_bytes < settings->memory_bytes);
        BOOST_TEST(settings->connections >= 64U);
        BOOST_TEST(node.checkpoint_bytes > 0U);
        BOOST_TEST(node.checkpoint_rounds > 0U);
        BOOST_TEST(node.checkpoint_bytes < node.segment_bytes);
    }
}

BOOST_AUTO_TEST_CASE(all_timeouts_are_derived_from_the_token_timeout) {
    using std::chrono::milliseconds;
    const auto timing_of = [](Values values) { return resolve_settings({{"flag", std::move(values)}})->node.timing; };
    const auto timing = timing_of({{"token_timeout_ms", "600"}});
    BOOST_TEST((timing.token_timeout == milliseconds{600}));
    BOOST_TEST((timing.hop_query == milliseconds{100}));
    BOOST_TEST((timing.no_ring_after == milliseconds{1800}));
    // A connection is not closed before its silence was noticed by the token.
    BOOST_TEST((timing.heartbeat == milliseconds{2000}));
    BOOST_TEST((timing.heartbeat_timeout == milliseconds{6000}));
    BOOST_TEST((timing.leave_timeout == milliseconds{6000}));
    BOOST_TEST((timing_of({}).leave_timeout == milliseconds{3000}));
    BOOST_TEST((timing_of({{"silence_ms", "20000"}}).heartbeat_timeout == milliseconds{20'000}));
    BOOST_TEST((timing_of({{"token_timeout_ms", "60000"}}).leave_timeout == milliseconds{60'000}));
}

BOOST_AUTO_TEST_CASE(nonsensical_timeouts_are_rejected) {
    const auto text = [](Values values) { return error_of({{"flag", std::move(values)}}); };
    BOOST_TEST(text({{"token_timeout_ms", "59"}}).find("from 60 to 60000") != std::string::npos);
    BOOST_TEST(text({{"token_timeout_ms", "60001"}}).find("from 60 to 60000") != std::string::npos);
    BOOST_TEST(text({{"token_timeout_ms", "-1"}}).find("token_timeout_ms") != std::string::npos);
    BOOST_TEST(text({{"token_timeout_ms", "60"}}).empty());
    BOOST_TEST(text({{"token_timeout_ms", "60000"}}).empty());
}

BOOST_AUTO_TEST_CASE(the_printed_configuration_can_be_loaded_again) {
    const auto settings = resolve_settings({{"flag",
                                             {{"advertise", "a"},
                                              {"id", "1"},
                                              {"link_ports", "7000-7010"},
                                              {"bind", "*"},
                                              {"http_bind", "localhost"},
                                              {"hop_delay_ms", "7"},
                                              {"data", "/a \"b\"\\"}}}});
    BOOST_REQUIRE(settings);
    const auto text = as_variables(*settings);
    Variables variables;
    for (std::string_view rest = text; !rest.empty();) {
        auto line = take_until('\n', rest);
        const auto name = take_until('=', line);
        variables.emplace(name, line);
    }
    const auto again = resolve_settings({{"environment", values_of(variables)}});
    BOOST_REQUIRE(again);
    BOOST_TEST(as_variables(*again) == text);
}

BOOST_AUTO_TEST_CASE(unknown_flags_and_arguments_are_rejected) {
    for (const char* word : {"--tokn-timeout-ms=5", "what", "--port"}) {
        const auto asked = read_command_line({word});
        BOOST_REQUIRE(!asked);
        BOOST_TEST((asked.error().code == ErrorCode::bad_configuration));
    }
    const auto asked = read_command_line({"--port", "5001", "--token-timeout-ms", "400"});
    BOOST_REQUIRE(asked);
    BOOST_TEST((asked->settings.node.timing.hop_query == std::chrono::microseconds{400'000 / 6}));
}

BOOST_AUTO_TEST_SUITE_END()
