// A migration must never fork a ledger. These tests check which folders may start a replicated log or a ring of their
// own.
#include "store/backup/migrate.hpp"

#include "tests/store/replication/machine.hpp"

namespace anel::testing {
namespace {

LedgerId ledger_in(const TestFolder& folder) { return LocalReplica::id_of(folder.path()).value().value(); }
Result<std::unique_ptr<LocalReplica>> open_copy(const TestFolder& folder) {
    return LocalReplica::open({.folder = folder.path(), .id = ledger_in(folder), .sync_took = {}, .boot = {}});
}
bool may_begin_log(const TestFolder& folder) {
    return open_copy(folder).value()->start_of_new_log().value().has_value();
}
bool is_refused_alone(const TestFolder& folder, std::string_view reason) {
    return error_text(FileLedger::open(test::options_for(folder))).find(reason) != std::string::npos;
}

/// A ring of one folder that has stopped after one round.
struct StoppedRing {
    StoppedRing() {
        const auto ledger = test::must_open(test::options_for(old));
        test::must_append(*ledger, test::must_grant(*ledger, 0).segment, make_round(1));
    }
    Result<MigrationReport> move() const { return migrate(old.path(), {first.path(), second.path()}); }
    TestFolder old;
    TestFolder first;
    TestFolder second;
};

}  // namespace

BOOST_AUTO_TEST_SUITE(migration)

BOOST_FIXTURE_TEST_CASE(only_the_first_copy_of_a_migrated_ledger_may_start_the_log, StoppedRing) {
    BOOST_TEST(!may_begin_log(old));
    BOOST_TEST(!move().value().is_adopted);
    BOOST_TEST((ledger_in(first) == ledger_in(old)));
    BOOST_TEST(is_refused_alone(old, "was moved by anel migrate"));
    BOOST_TEST(!open_copy(old).has_value());
    const TestFolder third;
    BOOST_TEST(error_text(migrate(old.path(), {third.path()})).find("was moved") != std::string::npos);
    BOOST_TEST(!may_begin_log(second));
    BOOST_TEST(may_begin_log(first));
    BOOST_TEST(is_refused_alone(first, "set ANEL_LEDGER"));
    BOOST_REQUIRE(open_copy(first).value()->bind_to_log().has_value());
    BOOST_TEST(!may_begin_log(first));
}

// A node that takes over its copy gives the old ledger another name, and then the new one its own.
BOOST_FIXTURE_TEST_CASE(an_interrupted_import_is_not_mistaken_for_an_empty_folder, StoppedRing) {
    BOOST_REQUIRE(move().has_value());
    std::filesystem::rename(second.path() / ".anel", second.path() / ".anel.new");
    BOOST_TEST(error_text(LocalReplica::id_of(second.path())).find("was interrupted") != std::string::npos);
}

BOOST_FIXTURE_TEST_CASE(a_reverted_migration_continues_under_a_new_ledger_id, StoppedRing) {
    BOOST_REQUIRE(move().has_value());
    BOOST_REQUIRE(repair({.folder = old.path(), .mode = RepairMode::adopt, .boot = {}}).has_value());
    BOOST_TEST(test::must_open(test::options_for(old))->read({}).value().tip.round.value == 1U);
    BOOST_TEST((ledger_in(old) != ledger_in(first)));
}

BOOST_FIXTURE_TEST_CASE(adopting_a_replica_is_neither_allowed_nor_suggested, StoppedRing) {
    BOOST_REQUIRE(move().has_value());
    BOOST_REQUIRE(open_copy(second).has_value());
    const auto ledger = ledger_in(second);
    std::filesystem::remove(second.path() / "output.txt");
    RepairOptions options{.folder = second.path(), .boot = {}};
    std::vector<std::string> lines{error_text(open_copy(second)), describe(repair(options).value(), options).back()};
    options.mode = RepairMode::adopt;
    lines.push_back(error_text(repair(options)));
    for (const auto& line : lines) {
        BOOST_TEST(line.find("a backup of another machine's folder") != std::string::npos, line);
        BOOST_TEST(line.find("--adopt") == std::string::npos, line);
    }
    BOOST_TEST((ledger_in(second) == ledger));
}

BOOST_FIXTURE_TEST_CASE(a_ring_or_log_started_from_a_backup_gets_a_new_ledger_id, StoppedRing) {
    BOOST_REQUIRE(backup(old.path(), first.path()).has_value());
    BOOST_TEST(!may_begin_log(first));
    BOOST_TEST(is_refused_alone(first, "set ANEL_LEDGER"));
}

BOOST_AUTO_TEST_CASE(migrating_a_backup_gives_all_copies_one_new_ledger_id) {
    for (const bool follows : {false, true}) {
        const StoppedRing ring;
        const TestFolder copy;
        BOOST_REQUIRE(backup(ring.old.path(), copy.path()).has_value());
        if (follows) BOOST_REQUIRE(open_copy(copy).has_value());
        BOOST_TEST(migrate(copy.path(), {ring.first.path(), ring.second.path()}).value().is_adopted);
        BOOST_TEST((ledger_in(ring.first) != ledger_in(ring.old)));
        BOOST_TEST((ledger_in(ring.first) == ledger_in(ring.second)));
        BOOST_TEST(open_copy(ring.first).value()->end().position.hash ==
                   open_copy(ring.second).value()->end().position.hash);
    }
}

/// There are eight markers: two that close the targets, five for the log, and the one that closes the source.
BOOST_AUTO_TEST_CASE(a_failed_migration_leaves_the_source_usable_and_can_be_repeated) {
    for (const int marker : {2, 3, 5, 7, 8}) {
        BOOST_TEST_INFO_SCOPE("marker " << marker);
        const StoppedRing ring;
        {
            const test::ArmedFailPoints armed{"marker.write=error:EIO@" + std::to_string(marker)};
            BOOST_REQUIRE(!ring.move().has_value());
        }
        BOOST_TEST(is_refused_alone(ring.first, "has not finished"));
        BOOST_TEST(FileLedger::open(test::options_for(ring.old)).has_value());
        BOOST_REQUIRE(ring.move().has_value());
        BOOST_TEST(ring.second.output() == texts(1));
    }
}

BOOST_FIXTURE_TEST_CASE(a_migration_cannot_be_completed_with_copies_from_an_earlier_attempt, StoppedRing) {
    const TestFolder earlier;
    {
        const test::ArmedFailPoints armed{"marker.write=error:EIO@5"};  // the one that closes the source
        BOOST_REQUIRE(!migrate(old.path(), {earlier.path()}).has_value());
    }
    BOOST_REQUIRE(move().has_value());
    BOOST_REQUIRE(DataFolder::open(second.path(), Intent::enter).value().begin_filling(Filler::migration).has_value());
    BOOST_TEST(error_text(migrate(old.path(), {earlier.path()})).find("was moved") != std::string::npos);
    BOOST_TEST(is_refused_alone(earlier, "has not finished"));
    BOOST_TEST(move().value().was_copied_before);
    BOOST_TEST(open_copy(second).has_value());
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
