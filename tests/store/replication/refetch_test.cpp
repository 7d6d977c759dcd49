// A replica replaces its damaged journal records with the rounds in the replicated log.
#include "store/replication/replica/refetch.hpp"

#include "tests/store/replication/machine.hpp"

namespace anel::testing {

BOOST_AUTO_TEST_SUITE(damaged_replica)

namespace {

/// A stopped machine with five durable rounds, each of which takes several entries of the log.
struct StoppedMachine {
    StoppedMachine() {
        server.entry_bytes_max = 64 * 1024;
        machine.must_start();
        machine.become_holder();
        for (int count = 0; count < 5; ++count) machine.must_write(filler);
        BOOST_REQUIRE(machine.ledger->finish({5}).has_value());
        machine.stop();
        intact = test::content_of(segment);
    }
    std::vector<Round> refetch(MemoryServer& from) {
        MemoryLog log{from};
        return refetch_damaged_rounds(machine.folder.path(),
                                      [&]() -> Result<ReplicatedLog*> {
                                          ++connections;
                                          return &log;
                                      })
            .value();
    }

    static constexpr std::size_t filler = 100'000;
    MemoryServer server{1};
    Machine machine{server};
    std::filesystem::path segment = machine.folder.path() / ".anel/journal/1";
    std::string intact;
    int connections = 0;
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(a_replica_fetches_only_its_damaged_rounds_from_the_log, StoppedMachine) {
    BOOST_TEST(refetch(server).empty());
    BOOST_TEST(connections == 0);
    test::overwrite(segment, Segment::records_begin + 20, "!");
    test::overwrite(segment, intact.rfind("ANLR") + 500, "!");
    BOOST_TEST(!machine.start().has_value());
    BOOST_TEST((refetch(server) == std::vector<Round>{{1}, {5}}));
    BOOST_TEST(connections == 1);
    BOOST_TEST((test::content_of(segment) == intact));
}

BOOST_FIXTURE_TEST_CASE(a_replica_fetches_the_end_of_a_truncated_segment_from_the_log, StoppedMachine) {
    std::filesystem::resize_file(segment, 3 * filler);
    BOOST_TEST((refetch(server) == std::vector<Round>{{3}, {4}, {5}}));
    machine.must_start();
    BOOST_TEST((machine.output() == texts(5, filler)));
}

BOOST_FIXTURE_TEST_CASE(a_replica_is_not_repaired_if_the_log_lacks_the_matching_round, StoppedMachine) {
    test::overwrite(segment, Segment::records_begin + 20, "!");
    const auto damaged = test::content_of(segment);
    server.first = server.entries.size();
    BOOST_TEST(refetch(server).empty());
    MemoryServer fork{1};
    Machine other{fork};
    other.must_start();
    other.become_holder();
    other.must_write();
    BOOST_TEST(refetch(fork).empty());
    BOOST_TEST((test::content_of(segment) == damaged));
}

BOOST_AUTO_TEST_SUITE_END()

}  // namespace anel::testing
