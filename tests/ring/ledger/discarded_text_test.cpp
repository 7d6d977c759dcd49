// Before recovery removes text from the output, it saves a copy of that text.
#include "ring/ledger/output/discarded_text.hpp"

#include <boost/test/unit_test.hpp>

#include "store/backup/backup.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(discarded_text)

namespace {

/// A ledger with one round, followed by text without a record.
struct WithTornText {
    WithTornText() {
        auto ledger = must_open(options_for(folder));
        must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
        overwrite(folder.path() / "output.txt", text_of(1).size(), torn);
        options.warn = [this](const std::string& text) { warnings.push_back(text); };
    }
    [[nodiscard]] std::vector<std::string> copies() const {
        std::vector<std::string> found;
        std::error_code missing;
        for (const auto& file : std::filesystem::directory_iterator{folder.path() / discarded_folder, missing})
            found.push_back(content_of(file.path()));
        return found;
    }

    TestFolder folder;
    std::string torn = text_of(2).substr(0, 30);
    LedgerOptions options = options_for(folder);
    std::vector<std::string> warnings;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(recovery_does_not_remove_text_until_it_has_space_to_save_a_copy, WithTornText) {
    const auto ledger = must_open(options);
    {
        const ArmedFailPoints armed{"discarded.write=error:ENOSPC"};
        BOOST_TEST((ledger->grant({1}).error().code == ErrorCode::disk_full));
    }
    BOOST_TEST(folder.output() == text_of(1) + torn);
    BOOST_TEST(copies().empty());
    static_cast<void>(must_grant(*ledger, 1));
    BOOST_TEST(folder.output() == text_of(1) + std::string(29, ' ') + "\n");
    BOOST_TEST(copies() == std::vector{torn});
    BOOST_TEST(warnings.at(0).find((folder.path() / discarded_folder / "000001-").string()) != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(a_replica_saves_the_text_that_it_truncates, WithTornText) {
    options.replica_of = must_open(options)->id();
    static_cast<void>(must_grant(*must_open(options), 1));
    BOOST_TEST(folder.output() == text_of(1));
    BOOST_TEST(copies() == std::vector{torn});
}

BOOST_FIXTURE_TEST_CASE(recovery_does_not_save_text_that_never_reached_the_disk, WithTornText) {
    overwrite(folder.path() / "output.txt", text_of(1).size(), std::string(torn.size(), '\0'));
    static_cast<void>(must_grant(*must_open(options), 1));
    BOOST_TEST(copies().empty());
    BOOST_TEST(warnings.empty());
}

BOOST_FIXTURE_TEST_CASE(a_losing_candidate_saves_no_copy_of_the_winners_text, WithTornText) {
    const Intercept overtaken{before_each([&](const FileCall& call) {
        if (call.kind != FileCall::make_folder || std::string_view{call.name} != discarded_folder) return;
        const auto winner = must_open(options_for(folder));
        must_append(*winner, must_grant(*winner, 1).segment, make_round(2));
    })};
    BOOST_TEST((must_open(options)->grant({1}).error().code == ErrorCode::epoch_must_end));
    BOOST_TEST(copies() == std::vector{torn});
    BOOST_TEST(warnings.empty());
}

BOOST_AUTO_TEST_CASE(a_segment_restored_from_a_backup_is_refused_unless_it_is_provably_complete) {
    const TestFolder folder;
    const TestFolder target;
    auto ledger = must_open(options_for(folder));
    must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
    BOOST_REQUIRE(backup(folder.path(), target.path()).has_value());
    ledger.reset();
    const auto segment = folder.path() / ".anel/journal/1";
    const auto original = content_of(segment);
    const auto copy = content_of(target.path() / ".anel/journal/1");
    overwrite(segment, 0, copy);
    const auto refused = FileLedger::open(options_for(folder));
    BOOST_REQUIRE(!refused);
    BOOST_TEST((refused.error().code == ErrorCode::ledger_damaged));
    overwrite(segment, 0, original);
    static_cast<void>(must_grant(*must_open(options_for(folder)), 1));
    overwrite(segment, 0, copy);
    BOOST_TEST(must_open(options_for(folder))->read({0})->tip.round.value == 1U);
}

BOOST_AUTO_TEST_SUITE_END()
