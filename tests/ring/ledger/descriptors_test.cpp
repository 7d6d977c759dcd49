// The ledger survives a burst of connections that briefly exhausts the file descriptors.
#include <sys/resource.h>
#include <unistd.h>

#include <boost/test/unit_test.hpp>
#include <csignal>
#include <filesystem>

#include "ring/ledger/journal/segment.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/keys/key_files.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(descriptors)

namespace {

/// Whether `call` succeeds if this process can open nothing during its first 50 ms. A timer of the kernel ends that time,
/// so no other thread has to run.
template <class Call>
bool survives_a_shortage(const Call& call) {
    static rlimit usual{};
    ::getrlimit(RLIMIT_NOFILE, &usual);
    const rlimit none{0, usual.rlim_max};
    const auto before = std::signal(SIGALRM, [](int) { ::setrlimit(RLIMIT_NOFILE, &usual); });
    ::setrlimit(RLIMIT_NOFILE, &none);
    ::ualarm(50'000, 0);
    const bool succeeded = call().has_value();
    ::ualarm(0, 0);
    ::setrlimit(RLIMIT_NOFILE, &usual);
    std::signal(SIGALRM, before);
    return succeeded;
}

}  // namespace

BOOST_AUTO_TEST_CASE(the_ledger_waits_for_a_free_descriptor_whenever_it_opens_a_file) {
    const TestFolder folder;
    for (const auto* inner : {"journal", "checkpoint"})
        std::filesystem::create_directories(folder.path() / ".anel" / inner);
    auto folders = open_key_folders(folder.path()).value();
    auto nodes = RegisterFiles::open(folder.path()).value();

    BOOST_TEST(survives_a_shortage([&] { return NewFile::create(folders.anel, {.kind = "test"}); }));
    BOOST_TEST(survives_a_shortage([&] { return folders.anel.names(); }));
    BOOST_TEST(survives_a_shortage([&] { return folders.reload(); }));
    BOOST_TEST(survives_a_shortage([&] { return DataFolder::open(folder.path(), Intent::run); }));
    BOOST_TEST(survives_a_shortage([&] { return DataFolder::open(folder.path(), Intent::read); }));
    BOOST_TEST(survives_a_shortage([&] { return clients_with_keys(folders); }));
    BOOST_TEST(survives_a_shortage([&] { return this_boot(); }));
    BOOST_TEST(survives_a_shortage([&] { return RegisterFiles::open(folder.path()); }));
    BOOST_TEST(survives_a_shortage([&] { return nodes.take_id(std::nullopt); }));
}

BOOST_AUTO_TEST_SUITE_END()
