// Combining the status of all nodes into the status page's picture of the ring.
#include <boost/test/unit_test.hpp>

#include "programs/aneld/monitoring/histogram.hpp"
#include "programs/aneld/page/ring_picture.hpp"

using namespace anel;
using Json = nlohmann::json;

namespace {

Json document(std::uint64_t id) {
    return {
        {"status", {{"node", id}, {"incarnation", "a"}, {"sequence", 0}, {"pending_messages", 0}, {"members", {0, 1}}}},
        {"token", {{"epoch", 1}, {"hop", 0}, {"open", nullptr}}},
        {"views", Json::array()},
        {"events", Json::array()},
        {"written", {1, 0}},
        {"acks", 0},
        {"rejects", 0},
        {"busys", 0},
        {"ack_us", Json::array()},
        {"lap_us", Json::array()},
        {"fsync_us", Json::array()}};
}

struct PictureFixture {
    RingPicture picture{NodeId{0}, 0};
    Json zero = document(0);
    Json one = document(1);
    std::chrono::milliseconds time{0};
    std::chrono::milliseconds between{1000};

    Json draw() { return draw({{NodeId{0}, zero.dump()}, {NodeId{1}, one.dump()}}); }
    Json draw(const std::map<NodeId, std::string>& documents) {
        time += between;
        return Json::parse(picture.draw(documents, {}, Moment{Instant{time}, time.count() * 1000}));
    }
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(ring_picture, PictureFixture)

BOOST_AUTO_TEST_CASE(a_node_with_no_status_or_an_invalid_one_is_shown_as_silent) {
    const auto drawn = draw({{NodeId{0}, zero.dump()}, {NodeId{1}, R"({"status": 7})"}});
    BOOST_TEST(drawn["nodes"].size() == 2U);
    BOOST_TEST(drawn["nodes"][0]["answers"] == true);
    BOOST_TEST(drawn["nodes"][1]["answers"] == false);
    BOOST_TEST(draw({{NodeId{0}, ""}})["nodes"][0]["answers"] == false);
}

BOOST_AUTO_TEST_CASE(rates_are_shown_once_the_samples_cover_three_seconds) {
    Json point;
    for (int second = 0; second <= 3; ++second) {
        BOOST_TEST(point["messages"].is_null());
        zero["status"]["sequence"] = 100 + 60 * second;
        one["token"]["hop"] = 40 + 10 * second;
        point = draw()["point"];
    }
    BOOST_TEST(point["messages"] == 60.0);
    BOOST_TEST(point["hops"] == 10.0);
    // Hops count from 0 in each epoch.
    one["token"] = {{"epoch", 2}, {"hop", 0}, {"open", nullptr}};
    BOOST_TEST(draw()["point"]["hops"].is_null());
    // Nobody polled for a minute.
    time += std::chrono::minutes{1};
    BOOST_TEST(draw()["point"]["messages"].is_null());
}

BOOST_AUTO_TEST_CASE(rates_never_become_negative_when_a_node_disappears) {
    zero["status"]["sequence"] = 100;
    zero["token"]["hop"] = 40;
    for (int second = 0; second < 3; ++second) draw();
    const auto point = draw({{NodeId{1}, one.dump()}})["point"];
    BOOST_TEST(point["messages"] == 0.0);
    BOOST_TEST(point["hops"] == 0.0);
}

BOOST_AUTO_TEST_CASE(one_round_per_second_is_shown_as_a_steady_rate) {
    between = std::chrono::milliseconds{510};
    while (time < std::chrono::minutes{1}) {
        zero["status"]["sequence"] = 5 * ((time + between) / std::chrono::seconds{1});
        const auto rate = draw()["point"]["messages"];
        if (time > std::chrono::seconds{10}) BOOST_TEST(std::abs(rate.get<double>() - 5) < 0.3, rate);
    }
}

BOOST_AUTO_TEST_CASE(quantiles_combine_the_recent_measurements_of_all_nodes) {
    zero["ack_us"] = Json{{40, 1000}};
    draw();
    const auto bucket = Histogram::bucket_of(2000);
    zero["ack_us"].push_back({bucket, 10});
    one["ack_us"] = Json{{bucket, 90}};
    const double p50 = draw()["point"]["ack_p50"];
    BOOST_TEST(p50 >= static_cast<double>(Histogram::least_of(bucket)) / 1000);
    BOOST_TEST(p50 <= static_cast<double>(Histogram::least_of(bucket + 1)) / 1000);
    BOOST_TEST(draw()["point"]["ack_p50"] == p50);
    for (int second = 0; second < 8; ++second) draw();
    BOOST_TEST(draw()["point"]["ack_p50"].is_null());
}

BOOST_AUTO_TEST_CASE(a_node_restart_does_not_inflate_the_rates) {
    draw();
    one["status"]["incarnation"] = "b";
    one["ack_us"] = Json{{40, 7}};
    BOOST_TEST(draw()["point"]["ack_p50"].is_null());
}

BOOST_AUTO_TEST_CASE(the_view_histories_of_all_nodes_are_merged_by_epoch) {
    const auto view = [](std::uint64_t epoch, int coordinator, std::int64_t wall, const char* why) {
        return Json{
            {"epoch", epoch}, {"coordinator", coordinator}, {"members", {0, 1}}, {"why", why}, {"wall_ms", wall}};
    };
    zero["views"] = Json{view(4, 1, 10, "start"), view(5, 0, 31, "saw")};
    one["views"] = Json{view(3, 2, 5, "heard"), view(4, 1, 10, "saw"), view(5, 0, 30, "start")};
    const auto views = draw()["views"];
    BOOST_REQUIRE(views.size() == 3U);
    BOOST_TEST(views[0]["why"] == "heard");
    BOOST_TEST(views[1]["why"] == "saw");
    BOOST_TEST(views[2]["why"] == "saw");
}

BOOST_AUTO_TEST_CASE(a_node_that_was_away_does_not_explain_a_view_even_as_its_coordinator) {
    const auto view = [](std::uint64_t epoch, const char* why) {
        return Json{{"epoch", epoch}, {"coordinator", 0}, {"members", {0, 1}}, {"why", why}};
    };
    zero["views"] = Json{view(1, ""), view(4, "guessed")};
    one["views"] = Json{view(3, ""), view(4, "saw")};
    BOOST_TEST(draw()["views"].back()["why"] == "saw");
    BOOST_TEST(draw({{NodeId{0}, zero.dump()}})["views"].back()["why"] == "saw");
}

BOOST_AUTO_TEST_CASE(missing_members_of_an_undersized_ring_are_shown_as_silent) {
    const auto view = [](std::uint64_t epoch, std::vector<int> members) {
        return Json{{"epoch", epoch}, {"coordinator", 0}, {"members", members}};
    };
    zero["views"] = Json{view(1, {0, 5, 9}), view(2, {0, 7, 9}), view(3, {0, 9})};
    const auto shown = [&](std::size_t expected) {
        picture = RingPicture{NodeId{0}, expected};
        const auto drawn = draw({{NodeId{0}, zero.dump()}, {NodeId{9}, one.dump()}});
        std::string ids;
        for (const auto& node : drawn["nodes"]) ids += node["id"].dump() + (node["answers"] == true ? " " : "? ");
        return ids;
    };
    BOOST_TEST(shown(0) == "0 9 ");
    BOOST_TEST(shown(3) == "0 7? 9 ");
    BOOST_TEST(shown(5) == "0 5? 7? 9 ");
}

BOOST_AUTO_TEST_CASE(a_parked_token_is_shown_as_its_holder_reports_it) {
    for (auto* holder : {&zero, &one}) {
        for (auto* node : {&zero, &one}) {
            (*node)["status"]["holder"] = node == holder;
            (*node)["token"] = {{"epoch", 1}, {"hop", 7}, {"open", node == holder ? Json{} : Json{{"candidate", 0}}}};
        }
        BOOST_TEST(draw()["token"]["open"].is_null());
    }
}

BOOST_AUTO_TEST_CASE(the_picture_shows_the_newest_token_that_any_node_reports) {
    zero["token"] = {{"epoch", 2}, {"hop", 3}, {"open", nullptr}};
    one["token"] = {{"epoch", 1}, {"hop", 900}, {"open", nullptr}};
    BOOST_TEST(draw()["token"]["hop"] == 3);
    BOOST_TEST(draw()["token"]["seen_by"] == 0);
}

BOOST_AUTO_TEST_CASE(the_writer_of_the_last_round_is_shown_only_if_it_is_known) {
    picture =
        RingPicture{NodeId{0}, 0, [](Sequence newest) { return nlohmann::ordered_json{{"first", newest.value}}; }};
    zero["written"] = {1, 4};
    one["written"] = {5, 9};
    const Json by_one{{"first", 9}, {"writer", 1}};
    BOOST_TEST(draw()["last_round"] == by_one);
    one["written"] = {1, 0};  // after a restart
    BOOST_TEST(draw()["last_round"] == by_one);
    zero["status"]["sequence"] = 10;
    const auto drawn = draw();
    BOOST_TEST(drawn["last_round"] == (Json{{"first", 10}}));
    BOOST_TEST(drawn["nodes"][1]["answers"] == true);
}

BOOST_AUTO_TEST_SUITE_END()
