// The signer never signs two conflicting trees, even if it is killed. It keeps only a few of its signed tree heads.
#include "store/signing/signer.hpp"

#include <fcntl.h>

#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <format>
#include <set>

#include "common/files/io/system_calls.hpp"
#include "tests/support/intercept.hpp"
#include "tests/support/temporary_folder.hpp"

BOOST_AUTO_TEST_SUITE(signer)

using namespace anel;
using namespace anel::signing;

namespace {

constexpr WallTime minute_us = 60'000'000;

/// Real files, of a process that is dead after so many calls. It leaves syncs out, and only records them.
struct CrashingFiles {
    int calls_left = 1'000'000;
    std::string calls;
    test::Intercept intercept{[this](const FileCall& call, const test::SystemCall& make) -> std::int64_t {
        const bool is_sync = call.kind == FileCall::sync;
        if (is_sync) calls += status_at(call.fd, "").value().is_regular() ? "sync, " : "sync folder, ";
        if (call.kind == FileCall::rename) calls += std::format("{}, ", call.name);
        if (calls_left-- <= 0) return test::fail_with(EIO);
        return is_sync ? 0 : make();
    }};
};

struct SignerFixture {
    anel::testing::TemporaryFolder folder{"heads"};
    SigningKey key = SigningKey::make("test").value();
    CrashingFiles files;

    Signer open() {
        auto signer = Signer::open(folder.path(), key).value();
        if (signer.is_empty()) signer.begin({1}, {1});
        return signer;
    }
    std::string refusal() {
        return Signer::open(folder.path(), key).transform([](auto&&) {}).error().message();
    }
    [[nodiscard]] std::vector<Head> heads() const {
        std::vector<Head> all;
        const auto paths = list_heads(folder.path()).value();
        for (const auto& path : paths) all.push_back(read_head(path, &key.public_key()).value());
        return all;
    }
    /// The sizes of the heads that have their frontiers.
    [[nodiscard]] std::set<std::uint64_t> kept() const {
        std::set<std::uint64_t> sizes;
        const auto paths = list_heads(folder.path()).value();
        for (const auto& path : paths) {
            if (const auto tree = read_tree(path, read_head(path, nullptr).value())) sizes.insert(tree->size());
        }
        return sizes;
    }
};

std::string leaf_of(std::string_view payload) { return std::format("Container 0 \nMensagem: {}\n", payload); }

/// Gives the signer a round with one message.
ReadResult<void> give(Signer& signer, const std::string& text, bool begins_file = false, WallTime wall_us = 0) {
    const Sequence next = signer.cursor().sequence.next();
    return signer.take({{{{next.value}, wall_us, 5, next, 1, text}}, {}, {}, begins_file});
}

/// Signs up to message 5, with a new file at each odd one, and records what it was given. @return false: it died
bool sign_five(Signer& signer, std::string_view history, std::vector<std::string>& leaves) {
    for (leaves.resize(signer.cursor().sequence.value); leaves.size() < 5;) {
        leaves.push_back(leaf_of(std::format("{} {}", history, leaves.size())));
        if (!give(signer, leaves.back(), leaves.size() % 2 == 1)) return false;
        if (leaves.size() != 2 && !signer.sign()) return false;
    }
    return true;
}

}  // namespace

BOOST_AUTO_TEST_CASE(a_killed_signer_never_signs_two_conflicting_trees) {
    bool survived = false;
    for (int calls = 0; !survived; ++calls) {
        BOOST_TEST_INFO_SCOPE("killed after " << calls << " calls");
        SignerFixture fixture;
        std::vector<std::string> leaves;
        {
            auto signer = fixture.open();
            fixture.files.calls_left = calls;
            survived = sign_five(signer, "first", leaves);
        }
        fixture.files.calls_left = 1'000'000;
        auto shown = fixture.heads();
        auto signer = fixture.open();
        BOOST_REQUIRE(sign_five(signer, "restored", leaves));
        for (const auto& head : fixture.heads()) shown.push_back(head);
        for (const auto& head : shown) {
            Tree tree;
            while (tree.size() < head.size) tree.add(leaf_hash(leaves.at(tree.size())));
            BOOST_REQUIRE(tree.root() == head.root && head.origin == shown.back().origin);
        }
        BOOST_REQUIRE(shown.back().size == 5U);
        BOOST_REQUIRE((fixture.kept() == std::set<std::uint64_t>{2, 4}));
    }
}

BOOST_FIXTURE_TEST_CASE(the_signer_saves_its_state_before_it_publishes_a_signed_head, SignerFixture) {
    auto signer = open();
    BOOST_REQUIRE(give(signer, leaf_of("one")) && signer.sign() && signer.sign());
    BOOST_TEST(files.calls == "sync, signer.state, sync folder, sync, checkpoint, sync folder, ");
}

BOOST_FIXTURE_TEST_CASE(the_signer_keeps_one_signed_head_per_hour_across_restarts, SignerFixture) {
    for (WallTime minute = 25; minute < 225; minute += 10) {
        auto signer = open();
        BOOST_REQUIRE(give(signer, leaf_of("tick"), false, minute * minute_us) && signer.sign());
    }
    BOOST_TEST((kept() == std::set<std::uint64_t>{6, 12, 18}));
    BOOST_TEST(heads().size() == 4U);
    BOOST_TEST(std::filesystem::exists(folder.path() / "1970-01/00000000000000000006.head"));
}

BOOST_FIXTURE_TEST_CASE(a_timestamp_far_in_the_future_does_not_stop_the_hourly_signed_heads, SignerFixture) {
    const WallTime now_us = 1'000'000 * std::time(nullptr);
    auto signer = open();
    for (const WallTime minutes : {500'000, 1})
        BOOST_REQUIRE(give(signer, leaf_of("a"), false, now_us + minutes * minute_us));
    BOOST_TEST(kept().empty());
    BOOST_REQUIRE(give(signer, leaf_of("b"), false, now_us + 70 * minute_us));
    BOOST_TEST((kept() == std::set<std::uint64_t>{2}));
}

BOOST_FIXTURE_TEST_CASE(the_signer_keeps_a_signed_head_every_16_mib_across_restarts, SignerFixture) {
    const auto text = leaf_of(std::string(range_bytes_max / 2, 'x'));
    for (const auto& leaf : {text, text, leaf_of("a"), leaf_of("b")}) {
        auto signer = open();
        BOOST_REQUIRE(give(signer, leaf) && signer.sign());
    }
    BOOST_TEST((kept() == std::set<std::uint64_t>{2}));
}

BOOST_FIXTURE_TEST_CASE(the_signer_keeps_a_signed_head_just_before_a_large_subtree_is_complete, SignerFixture) {
    constexpr std::uint64_t per_round = large_subtree_leaves / 4;
    std::string text;
    for (std::uint64_t count = 0; count < per_round; ++count) text += leaf_of("x");
    auto signer = open();
    for (int round = 0; round < 5; ++round) {
        const Sequence next = signer.cursor().sequence.next();
        BOOST_REQUIRE(signer.take({{{{next.value}, 0, 5, next, per_round, text}}, {}, {}, false}));
    }
    BOOST_TEST((kept() == std::set<std::uint64_t>{3 * per_round}));
}

BOOST_FIXTURE_TEST_CASE(no_part_of_a_round_with_trailing_text_is_signed, SignerFixture) {
    auto signer = open();
    BOOST_TEST((give(signer, leaf_of("one") + "more\n").error().fault == ReadFault::damaged));
    BOOST_REQUIRE(give(signer, leaf_of("two")) && signer.sign());
    BOOST_TEST((signer.newest().value().root == leaf_hash(leaf_of("two"))));
}

BOOST_FIXTURE_TEST_CASE(the_signer_refuses_an_unusable_state_file, SignerFixture) {
    const auto path = folder.path() / signer_state_name;
    std::string old;
    {
        auto signer = open();
        BOOST_REQUIRE(give(signer, leaf_of("one")) && signer.sign());
        old = read_whole(path).value();
        BOOST_REQUIRE(give(signer, leaf_of("two")) && signer.sign());
        BOOST_TEST(refusal().find("another anel sign") != std::string::npos);
    }
    const auto good = read_whole(path).value();
    const auto is_refused = [&](const std::string& text, std::string_view why) {
        return replace_file(Folder::open_parent_of(path).value(), path.filename(), text) &&
               refusal().find(why) != std::string::npos;
    };
    BOOST_TEST(is_refused(old, "signer.state is older than"));
    BOOST_TEST(is_refused(old.substr(0, old.find("\n\n")) + good.substr(good.find("\n\n")), "damaged"));
    key = SigningKey::make("test").value();
    BOOST_TEST(is_refused(good, "not signed with this key"));
    std::filesystem::remove(path);
    BOOST_TEST(refusal().find("but signer.state is missing") != std::string::npos);
}

BOOST_AUTO_TEST_SUITE_END()
