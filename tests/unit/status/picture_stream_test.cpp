#define BOOST_TEST_DYN_LINK
#include <boost/test/unit_test.hpp>
#include <thread>

#include "ring/status/picture_stream.hpp"
#include "tests/unit/wait_until.hpp"

using anel::PictureStream;

BOOST_AUTO_TEST_SUITE(pictures)

BOOST_AUTO_TEST_CASE(a_viewer_beyond_the_limit_is_refused_until_another_leaves) {
    PictureStream pictures{2};
    auto one = pictures.join();
    const auto two = pictures.join();
    BOOST_TEST((one && two));
    BOOST_TEST(!pictures.join());
    one.reset();
    BOOST_TEST(pictures.viewers() == 1U);
    BOOST_TEST((pictures.join() != nullptr));
}

BOOST_AUTO_TEST_CASE(a_viewer_hears_the_past_and_then_what_comes_but_no_picture_from_before) {
    PictureStream pictures{1};
    pictures.publish("{old}", "1");
    pictures.publish("{older}", "2");
    const auto viewer = pictures.join();
    BOOST_TEST(*viewer->next() == "retry: 1000\nevent: past\ndata: [1,2]\n\n");
    pictures.publish("{a}", "3");
    pictures.publish("{b}", "4");
    BOOST_TEST(*viewer->next() == "event: picture\ndata: {b}\n\n");
}

BOOST_AUTO_TEST_CASE(the_publisher_sleeps_while_nobody_looks_and_all_end_when_it_is_closed) {
    PictureStream pictures{1};
    std::thread publisher{[&] {
        while (pictures.wait_for_viewer()) {
            while (pictures.wait_for_turn(std::chrono::hours{1})) pictures.publish("{}", "0");
        }
    }};
    auto viewer = pictures.join();
    BOOST_TEST(viewer->next().has_value());
    std::thread closer{[&] { pictures.close(); }};
    std::optional<std::string> last;
    anel::testing::wait_until([&] { return (last = viewer->next()) != ": still here\n\n"; });
    BOOST_TEST(!last.has_value());
    closer.join();
    publisher.join();
    viewer.reset();
    BOOST_TEST(pictures.viewers() == 0U);
}

BOOST_AUTO_TEST_SUITE_END()
