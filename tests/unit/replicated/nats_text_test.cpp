// What servers of NATS say, and what other programs at their ports may say.
#include "ring/replicated/nats/nats_text.hpp"

#include <boost/test/unit_test.hpp>

using namespace anel;

BOOST_AUTO_TEST_SUITE(nats_text)

BOOST_AUTO_TEST_CASE(only_a_new_entry_is_an_ack) {
    BOOST_TEST(parse_stream_ack(R"({"stream": "ANEL_a", "seq": 7})").value_or(0) == 7);
    BOOST_TEST(parse_stream_ack(R"({"seq": 7, "duplicate": false})").value_or(0) == 7);
    for (const auto* text :
         {R"({"seq": 7, "duplicate": true})", R"({"seq": 7, "duplicate": 1})", R"({"error": {}, "seq": 7})",
          R"({"seq": 0})", R"({"seq": "7"})", R"({"seq": -1})", "[7]", ""}) {
        BOOST_TEST(!parse_stream_ack(text), text);
    }
}

BOOST_AUTO_TEST_CASE(a_page_with_members_of_other_types_promises_nothing) {
    const auto good = parse_server_facts(R"({"version": "2.15.1", "jetstream": {"config": {"sync_always": true}}})");
    BOOST_TEST((good && good->version == "2.15.1" && good->has_jetstream && good->syncs_always));
    BOOST_TEST(!parse_server_facts(R"({"version": 2})"));
    for (const auto* text : {R"({"version": "2.15.1", "jetstream": {"config": {"sync_always": "yes"}}})",
                             R"({"version": "2.15.1", "jetstream": true})"}) {
        BOOST_TEST(!parse_server_facts(text).value().syncs_always, text);
    }
}

BOOST_AUTO_TEST_SUITE_END()
