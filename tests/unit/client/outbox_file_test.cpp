#include <sys/resource.h>

#include <boost/test/unit_test.hpp>
#include <csignal>
#include <fstream>
#include <optional>
#include <utility>

#include "client/client.hpp"
#include "client/outbox/outbox_file.hpp"
#include "tests/unit/client/disk.hpp"

using namespace anel;
using namespace anel::client;
using namespace test_disk;
using boost::test_tools::per_element;

namespace {

OutboxFile::Wanted wanted(std::string id = {}) { return {.client_id = std::move(id), .fresh_client_id = "fresh"}; }

void take(OutboxFile& outbox, const std::vector<std::string>& payloads) {
    const std::vector<std::string_view> views{payloads.begin(), payloads.end()};
    BOOST_REQUIRE(outbox.add(1, views));
}
std::vector<std::string> payloads_of(const KeptOutbox& kept) {
    std::vector<std::string> payloads;
    for (const auto& message : kept.messages) payloads.push_back(message.payload);
    return payloads;
}
using Payloads = std::vector<std::string>;

std::string read(const std::filesystem::path& path) {
    std::ifstream file{path, std::ios::binary};
    return {std::istreambuf_iterator<char>{file}, {}};
}

}  // namespace

BOOST_AUTO_TEST_SUITE(outbox_file)

BOOST_AUTO_TEST_CASE(a_reopened_outbox_has_the_unsettled_messages_and_knows_which_may_have_been_pushed) {
    const Folder folder;
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        BOOST_REQUIRE(outbox);
        take(*outbox, {"a", "b", "c"});
        BOOST_REQUIRE(outbox->begin_session({77}, {5}, {41}));
        BOOST_REQUIRE(outbox->note_pushed({44}));
        take(*outbox, {"d", std::string("e\0\n", 3)});
        BOOST_REQUIRE(outbox->forget({42}));
    }
    auto outbox = OutboxFile::open(folder.file(), wanted());
    BOOST_REQUIRE(outbox);
    BOOST_TEST(outbox->client_id() == "tea");
    const auto& kept = outbox->kept();
    BOOST_TEST(payloads_of(kept) == (Payloads{"b", "c", "d", std::string("e\0\n", 3)}), per_element());
    BOOST_TEST(kept.sent == 2U);
    BOOST_TEST((kept.instance == Instance{77}));
    BOOST_TEST((kept.birth == Round{5}));
    BOOST_TEST((kept.acked == ClientSequence{42}));
}

BOOST_AUTO_TEST_CASE(a_message_that_was_never_pushed_stays_unsent_whatever_session_it_waited_for) {
    const Folder folder;
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        BOOST_REQUIRE(outbox->begin_session({77}, {5}, {0}));
        take(*outbox, {"a", "b"});
        BOOST_REQUIRE(
            outbox->begin_session({77}, {6}, {3}));  // nothing had been pushed, and the session was another one
        BOOST_REQUIRE(outbox->note_pushed({4}));
        BOOST_REQUIRE(outbox->forget({4}));
    }
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        BOOST_TEST(payloads_of(outbox->kept()) == Payloads{"b"}, per_element());
        BOOST_TEST(outbox->kept().sent == 0U);
        BOOST_REQUIRE(outbox->note_pushed({5}));
        BOOST_REQUIRE(outbox->take_numbers_back());
    }
    auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
    BOOST_TEST(outbox->kept().sent == 0U);
}

BOOST_AUTO_TEST_CASE(a_torn_record_at_the_end_is_dropped_wherever_it_is_cut) {
    const Folder folder;
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        take(*outbox, {"a"});
    }
    const auto good = std::filesystem::file_size(folder.file());
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        take(*outbox, {"b"});
    }
    const auto whole = std::filesystem::file_size(folder.file());
    for (auto size = whole - 1; size >= good; --size) {
        std::filesystem::resize_file(folder.file(), size);
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        BOOST_REQUIRE(outbox);
        BOOST_TEST(outbox->kept().messages.size() == 1U);
    }
}

BOOST_AUTO_TEST_CASE(a_record_with_one_wrong_byte_is_dropped_wherever_it_stands) {
    const Folder folder;
    std::size_t good = 0;
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        take(*outbox, {"a"});
        good = std::filesystem::file_size(folder.file());
        take(*outbox, {"b"});
    }
    const auto whole = read(folder.file());
    for (auto at = good; at < whole.size(); ++at) {
        auto rotten = whole;
        rotten[at] = static_cast<char>(rotten[at] ^ 1);
        std::ofstream{folder.file(), std::ios::binary | std::ios::trunc} << rotten;
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        BOOST_REQUIRE(outbox);
        BOOST_TEST(outbox->kept().messages.size() == 1U, "byte " << at - good << " of the record");
    }
}

BOOST_AUTO_TEST_CASE(a_rewritten_outbox_says_the_same) {
    const Folder folder;
    const KeptOutbox kept{
        .messages = {{1, "x"}, {-2, "y"}, {3, "z"}}, .sent = 2, .instance = {77}, .birth = {4}, .acked = {5}};
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        take(*outbox, {"gone"});
        BOOST_REQUIRE(outbox->replace(kept));
        take(*outbox, {"behind"});
    }
    {
        auto outbox = OutboxFile::open(folder.file(), wanted());
        BOOST_TEST(outbox->kept().sent == 2U);
        BOOST_REQUIRE(outbox->note_pushed({8}));
    }
    auto outbox = OutboxFile::open(folder.file(), wanted());
    BOOST_REQUIRE(outbox);
    BOOST_TEST(payloads_of(outbox->kept()) == (Payloads{"x", "y", "z", "behind"}), per_element());
    BOOST_TEST((outbox->kept().messages[1] == kept.messages[1]));
    BOOST_TEST(outbox->kept().sent == 3U);
    BOOST_TEST((outbox->kept().birth == kept.birth));
    BOOST_TEST((outbox->kept().acked == kept.acked));
}

BOOST_AUTO_TEST_CASE(what_stays_unknown_is_set_aside_as_it_would_stand_in_the_output) {
    const Folder folder;
    auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
    for (const char* payload : {"one", "two\n\\"}) {
        BOOST_REQUIRE(outbox->set_aside({payload}));
    }
    BOOST_TEST(read(folder.path / "outbox.unknown") == "one\ntwo\\n\\\\\n");
}

BOOST_AUTO_TEST_CASE(an_outbox_in_use_an_outbox_of_another_id_and_a_foreign_file_are_refused) {
    const Folder folder;
    auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
    BOOST_REQUIRE(outbox);
    BOOST_TEST(!OutboxFile::open(folder.file(), wanted("tea")).has_value());  // in use
    { const auto closed = std::move(*outbox); }
    BOOST_TEST(!OutboxFile::open(folder.file(), wanted("coffee")).has_value());
    std::ofstream{folder.path / "text"} << "hello, this is some text of somebody else";
    BOOST_TEST(!OutboxFile::open(folder.path / "text", wanted()).has_value());
    BOOST_TEST(std::filesystem::file_size(folder.path / "text") > 0U);  // and not touched
}

BOOST_AUTO_TEST_CASE(a_lock_that_its_owner_has_removed_keeps_nobody_out_and_is_asked_for_again) {
    const Folder folder;
    std::optional<OutboxFile> first{OutboxFile::open(folder.file(), wanted("tea")).value()};
    before_flock = [&] {
        first->remove();
        first.reset();
    };
    const auto second = OutboxFile::open(folder.file(), wanted("tea"));
    BOOST_TEST(!before_flock);
    BOOST_REQUIRE(second);
    BOOST_TEST(!OutboxFile::open(folder.file(), wanted("tea")).has_value());
}

BOOST_AUTO_TEST_CASE(a_power_cut_leaves_a_synced_outbox_its_name) {
    const Folder folder;
    auto options = wanted("tea");
    options.sync = true;
    synced.clear();
    auto outbox = OutboxFile::open(folder.file(), options);
    BOOST_REQUIRE(outbox);
    BOOST_TEST((synced == std::vector{folder.path}));
    synced.clear();
    BOOST_REQUIRE(outbox->replace({}));
    BOOST_TEST((synced == std::vector{folder.path}));
    BOOST_TEST(!std::filesystem::exists(folder.file().string() + ".new"));
}

BOOST_AUTO_TEST_CASE(a_folder_that_cannot_be_synced_is_told) {
    const Folder folder;
    auto options = wanted("tea");
    options.sync = true;
    auto outbox = OutboxFile::open(folder.file(), options);
    BOOST_REQUIRE(outbox);
    fsync_error = EIO;
    const auto replaced = outbox->replace({});
    BOOST_REQUIRE(!replaced);
    BOOST_TEST((replaced.error().code == ErrorCode::sync_failed));
    BOOST_TEST(replaced.error().text.find("its folder cannot be synced") != std::string::npos);
}

BOOST_AUTO_TEST_CASE(a_push_returns_when_its_messages_are_in_the_file_and_on_the_disk_if_asked_for) {
    const Folder folder;
    for (const bool sync : {false, true}) {
        // Nobody listens there: nothing is ever sent.
        Client client{{.nodes = {"127.0.0.1:1"}, .outbox_file = folder.file(), .sync_outbox = sync}};
        const int before = data_syncs;
        const std::vector<std::string_view> lines(100, "a line");
        BOOST_REQUIRE(client.post(lines, 1));
        BOOST_TEST(client.post(std::span<const std::string_view>{}, 1).value().count() == 0U);
        BOOST_TEST(read(folder.file()).ends_with("a line"));
        BOOST_TEST(data_syncs == before + (sync ? 1 : 0));
    }
    BOOST_TEST(OutboxFile::open(folder.file(), wanted())->kept().messages.size() == 200U);
}

BOOST_AUTO_TEST_CASE(a_rotten_record_with_good_ones_after_it_is_refused_and_nothing_is_cut) {
    const Folder folder;
    std::vector<std::size_t> ends;
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        ends.push_back(std::filesystem::file_size(folder.file()));
        take(*outbox, {"a"});
        ends.push_back(std::filesystem::file_size(folder.file()));
        BOOST_REQUIRE(outbox->forget({1}));
        ends.push_back(std::filesystem::file_size(folder.file()));
        take(*outbox, {"b"});
    }
    const auto whole = read(folder.file());
    for (auto at = ends[0]; at < ends[2]; ++at) {
        auto rotten = whole;
        rotten[at] = static_cast<char>(rotten[at] ^ 0x55);
        std::ofstream{folder.file(), std::ios::binary | std::ios::trunc} << rotten;
        const auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        BOOST_REQUIRE_MESSAGE(!outbox, "byte " << at);
        const auto where = "the record at byte " + std::to_string(at < ends[1] ? ends[0] : ends[1]) + " is damaged";
        BOOST_TEST(outbox.error().text.find(where) != std::string::npos, outbox.error().text);
        BOOST_TEST(std::filesystem::file_size(folder.file()) == whole.size());
    }
}

BOOST_AUTO_TEST_CASE(a_short_write_leaves_none_of_its_messages) {
    const Folder folder;
    {
        auto outbox = OutboxFile::open(folder.file(), wanted("tea"));
        take(*outbox, {"a"});
        rlimit usual{};
        ::getrlimit(RLIMIT_FSIZE, &usual);
        const rlimit small{200, usual.rlim_max};
        const auto handler = std::signal(SIGXFSZ, SIG_IGN);
        ::setrlimit(RLIMIT_FSIZE, &small);
        const auto added = outbox->add(1, std::vector<std::string_view>(20, "refused"));
        ::setrlimit(RLIMIT_FSIZE, &usual);
        std::signal(SIGXFSZ, handler);
        BOOST_TEST(!added);
        take(*outbox, {"b"});
    }
    BOOST_TEST(payloads_of(OutboxFile::open(folder.file(), wanted()).value().kept()) == (Payloads{"a", "b"}),
               per_element());
}

BOOST_AUTO_TEST_CASE(what_an_earlier_process_left_is_synced_before_it_is_used) {
    const Folder folder;
    auto options = wanted("tea");
    BOOST_REQUIRE(OutboxFile::open(folder.file(), options));
    options.sync = true;
    const int before = data_syncs;
    BOOST_REQUIRE(OutboxFile::open(folder.file(), options));
    BOOST_TEST(data_syncs == before + 1);
}

// The trap: the earlier process ended with a failed sync, and another sync alone would succeed without those pages.
BOOST_AUTO_TEST_CASE(what_an_earlier_process_left_is_written_again_for_that_sync) {
    const auto written_by_this_thread = [] {
        const auto counts = read("/proc/thread-self/io");
        return std::stoull(counts.substr(counts.find("wchar:")).substr(sizeof "wchar:"));
    };
    const Folder folder;
    auto options = wanted("tea");
    options.sync = true;
    if (auto earlier = OutboxFile::open(folder.file(), options)) take(*earlier, {std::string(100'000, 'x')});
    const auto left = read(folder.file());
    const auto before = written_by_this_thread();
    BOOST_REQUIRE(OutboxFile::open(folder.file(), options));
    BOOST_TEST(written_by_this_thread() - before >= left.size());
    BOOST_TEST((read(folder.file()) == left));
}

BOOST_AUTO_TEST_CASE(a_rewrite_keeps_mode_and_link_and_leaves_no_other_file) {
    const Folder folder;
    const auto link = folder.path / "link";
    const std::filesystem::perms mode{0640};
    std::filesystem::create_symlink("outbox", link);
    auto outbox = OutboxFile::open(link, wanted("tea"));
    std::filesystem::permissions(link, mode);
    BOOST_REQUIRE(outbox->replace({}));
    BOOST_TEST(std::filesystem::is_symlink(link));
    BOOST_TEST((std::filesystem::status(link).permissions() == mode));
    BOOST_TEST(!OutboxFile::open(folder.file(), wanted("tea")));  // both names have one lock
    data_sync_error = ENOSPC;
    BOOST_TEST(!outbox->replace({}));
    for (const auto& entry : std::filesystem::directory_iterator{folder.path}) {
        BOOST_TEST(entry.path().extension() != ".new");
    }
}

BOOST_AUTO_TEST_CASE(a_file_whose_first_record_is_torn_begins_anew) {
    const Folder folder;
    BOOST_REQUIRE(OutboxFile::open(folder.file(), wanted("tea")));
    const auto whole = read(folder.file());
    for (std::size_t size = 4; size < whole.size(); ++size) {
        for (const auto& torn : {whole.substr(0, size), std::string(size, '\0')}) {
            std::ofstream{folder.file()} << torn;
            BOOST_REQUIRE(OutboxFile::open(folder.file(), wanted("tea")));
            BOOST_TEST(read(folder.file()) == whole);
        }
    }
}

BOOST_AUTO_TEST_SUITE_END()
