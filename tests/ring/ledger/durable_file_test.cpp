// New files are created atomically, and leftover temporary files are cleaned up.
#include "common/files/io/durable_file.hpp"

#include <signal.h>

#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <set>

#include "tests/common/seed.hpp"
#include "tests/ring/ledger/fixtures/recording_disk.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(durable_files)

namespace {

std::size_t files_in(const std::filesystem::path& folder) {
    return static_cast<std::size_t>(std::distance(std::filesystem::directory_iterator{folder}, {}));
}

/// All that a power cut may leave of the file with this name.
std::set<std::string> texts_after(const PowerCut& cut, const std::string& name) {
    testing::Dice dice{1};
    std::set<std::string> texts;
    for (const auto& outcome : cut.telling_outcomes([&](std::size_t limit) { return dice.roll(limit); }, 50)) {
        const auto file = cut.image(outcome)->find(name);
        texts.insert(file ? file->bytes : "no file");
    }
    return texts;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_power_cut_leaves_either_the_old_or_the_new_file_contents) {
    RecordingDisk disk;
    const auto folder = Folder::open(disk.folder()).value();
    const auto check = [&](const std::string& before, const std::string& after) {
        std::set<std::string> seen;
        for (const auto& moment : disk.take_moments()) seen.merge(texts_after(moment.cut, "state"));
        BOOST_TEST((seen == std::set{before, after}));
        BOOST_TEST((texts_after(disk.cut_power(), "state") == std::set{after}));
    };
    const std::string first(2000, 'a');
    const std::string second(3000, 'b');
    disk.record();
    BOOST_REQUIRE(create_file(folder, "state", {.kind = "test"}, {as_bytes(first)}).value());
    check("no file", first);
    disk.record();
    BOOST_REQUIRE(replace_file(folder, "state", second));
    check(first, second);
}

BOOST_AUTO_TEST_CASE(an_existing_name_is_not_replaced_even_without_hard_links) {
    for (const bool has_links : {true, false}) {
        std::optional<Intercept> without_links;
        if (!has_links) without_links.emplace(failing(FileCall::link, EPERM));
        const TestFolder folder;
        const auto keys = Folder::open(folder.path()).value();
        BOOST_TEST(create_file(keys, "key", {.kind = "test"}, {as_bytes("first")}).value());
        BOOST_TEST(!create_file(keys, "key", {.kind = "test"}, {as_bytes("second")}).value());
        BOOST_TEST(content_of(folder.path() / "key") == "first");
        BOOST_TEST(files_in(folder.path()) == 1U);
    }
}

BOOST_AUTO_TEST_CASE(temporary_files_are_deleted_only_after_their_process_has_died) {
    const TestFolder folder;
    const auto opened = Folder::open(folder.path()).value();
    const auto begin = [&] { return NewFile::create(opened, {.kind = "test"}).value(); };
    BOOST_TEST(run_in_child([&] {
                   const auto left = begin();
                   return ::raise(SIGKILL);
               }) == -SIGKILL);
    BOOST_TEST(files_in(folder.path()) == 1U);
    auto living = begin();
    BOOST_TEST(begin().publish("other").value());
    BOOST_TEST(living.publish("file").value());
    BOOST_TEST(files_in(folder.path()) == 2U);
}

BOOST_AUTO_TEST_SUITE_END()
