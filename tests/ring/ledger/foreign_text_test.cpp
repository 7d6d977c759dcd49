// Another program appends to output.txt. The ledger saves that text, blanks it in place, and goes on.
#include <boost/test/unit_test.hpp>
#include <fstream>

#include "store/verify/verify.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"

using namespace anel;
using namespace anel::test;

namespace {

struct OneRound {
    OneRound() { must_append(*ledger, segment, make_round(1)); }

    void append_foreign(std::string_view text) const {
        std::ofstream{folder.path() / "output.txt", std::ios::app} << text;
    }
    [[nodiscard]] std::string saved() const {
        std::string all;
        for (const auto& copy : std::filesystem::directory_iterator{folder.path() / ".anel.discarded"})
            all += content_of(copy.path());
        return all;
    }
    void check_ledger(const std::string& output) const {
        BOOST_TEST(folder.output() == output);
        BOOST_TEST(!verify_ledger(folder.path())->difference);
    }

    const TestFolder folder;
    std::unique_ptr<FileLedger> ledger = must_open(options_for(folder));
    SegmentNumber segment = must_grant(*ledger, 0).segment;
};

}  // namespace

BOOST_FIXTURE_TEST_SUITE(foreign_text, OneRound)

BOOST_AUTO_TEST_CASE(it_ends_the_epoch_and_the_next_grant_saves_and_blanks_it) {
    append_foreign("mine");
    const auto refused = append(*ledger, segment, make_round(2));
    BOOST_TEST((!refused && refused.error().code == ErrorCode::epoch_must_end));
    BOOST_TEST(folder.output() == text_of(1) + "mine");
    must_append(*ledger, must_grant(*ledger, 1).segment, make_round(2));
    BOOST_TEST(saved() == "mine");
    check_ledger(text_of(1) + "   \n" + text_of(2));
}

BOOST_AUTO_TEST_CASE(an_idle_node_finds_it) {
    const auto finds = [&] { return *ledger->has_foreign_text() || *ledger->has_foreign_text(); };
    BOOST_TEST(!finds());
    append_foreign("mine");
    BOOST_TEST(finds());
    static_cast<void>(must_grant(*ledger, 1));
    BOOST_TEST(!finds());
}

BOOST_AUTO_TEST_CASE(an_insertion_is_left_alone) {
    for (const bool has_checkpoint : {false, true}) {
        if (has_checkpoint) must_checkpoint(*ledger, 1);
        const auto write = [&](const std::string& text) { std::ofstream{folder.path() / "output.txt"} << text; };
        write("mine" + text_of(1));
        BOOST_TEST((!*ledger->has_foreign_text() && !*ledger->has_foreign_text()));
        const auto refused = append(*ledger, segment, make_round(2));
        BOOST_TEST((!refused && refused.error().code == ErrorCode::modified_externally));
        BOOST_TEST(folder.output() == "mine" + text_of(1));
        write(text_of(1));
    }
}

BOOST_AUTO_TEST_CASE(a_program_that_keeps_appending_blocks_no_round_and_loses_no_text) {
    append_foreign("mine");
    BOOST_TEST(!append(*ledger, segment, make_round(2)));
    segment = must_grant(*ledger, 1).segment;
    append_foreign("mine");
    must_append(*ledger, segment, make_round(2));
    BOOST_TEST(saved() == "minemine");
    check_ledger(text_of(1) + "   \n" + text_of(2));
}

BOOST_AUTO_TEST_CASE(the_holder_of_the_ended_epoch_harms_no_later_round) {
    append_foreign("mine");
    const auto other = must_open(options_for(folder));
    static_cast<void>(other->read({0}));
    must_append(*other, must_grant(*other, 1).segment, make_round(2));
    BOOST_TEST(!append(*ledger, segment, make_round(2, "late")));
    BOOST_TEST(!*ledger->has_foreign_text());
    check_ledger(text_of(1) + "   \n" + text_of(2));
}

BOOST_AUTO_TEST_SUITE_END()
