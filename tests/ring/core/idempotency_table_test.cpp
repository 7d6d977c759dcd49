// Tests which idempotency keys the table remembers, and for whom it has room.
#include "ring/core/idempotency_table.hpp"

#include <array>
#include <boost/test/unit_test.hpp>
#include <random>

using namespace anel;
using namespace std::chrono_literals;

BOOST_AUTO_TEST_SUITE(idempotency_table)

namespace {

struct Table {
    explicit Table(std::size_t keys_min, std::size_t keys_max = 1'000'000)
        : limits{.keys_min = keys_min, .keys_max = keys_max}, keys{limits} {}

    static KeyDigest digest(std::uint64_t id, std::uint32_t client = 1, std::uint32_t scope = 0) {
        return {id, id, 0, client, scope};
    }
    void add(std::uint64_t id, std::uint32_t client = 1, std::uint32_t scope = 0) {
        ++sequence;
        keys.add(std::array{StoredKey{digest(id, client, scope), {sequence}, 1, {sequence}, wall_us}}, now);
    }
    /// Adds keys for as long as the table has room for them, and returns how many.
    std::size_t flood(std::uint32_t client, std::uint32_t scope) {
        std::size_t count = 0;
        for (; keys.has_room_for(digest(0, client, scope)); ++count) add(sequence + 1, client, scope);
        return count;
    }
    void wait(Duration time) {
        now += time;
        wall_us += time.count();
        while (keys.next_expiry().value_or(Instant::max()) <= now) keys.expire(now);
    }
    void restart() {
        now = Instant{};
        keys.reset({{}, {}, 0, {}, keys.all(), keys.window_start_us()}, now);
    }
    [[nodiscard]] bool has(std::uint64_t id) const { return keys.find(digest(id)) != nullptr; }

    IdempotencyLimits limits;
    IdempotencyTable keys;
    Instant now{1000s};
    WallTime wall_us = 1;
    std::uint64_t sequence = 0;
};

constexpr WallTime year_us = std::int64_t{365} * 24 * 3600 * 1'000'000;

}  // namespace

BOOST_AUTO_TEST_CASE(a_key_stays_for_two_minutes_and_the_last_keys_stay_for_good) {
    Table table{10};
    for (std::uint64_t id = 1; id <= 5000; ++id) table.add(id);
    table.wait(2min);
    BOOST_TEST(table.keys.size() == 5000U);
    table.wait(10s);
    BOOST_TEST(table.keys.size() == 10U);
    BOOST_TEST(!table.keys.next_expiry());
    for (std::uint64_t id = 1; id <= 5000; ++id) BOOST_REQUIRE(table.has(id) == (id > 4990));
}

BOOST_AUTO_TEST_CASE(a_jump_of_the_clock_evicts_nothing_even_after_a_restart) {
    Table table{1};
    for (std::uint64_t id = 1; id <= 1000; ++id) {
        table.add(id);
        table.wall_us += id % 3 == 0 ? -year_us : year_us;
    }
    table.wait(1min);
    table.restart();
    table.wait(1min);
    BOOST_TEST(table.keys.size() == 1000U);
}

BOOST_AUTO_TEST_CASE(a_restart_keeps_the_ages_of_a_steady_stream) {
    Table table{1};
    for (std::uint64_t id = 1; id <= 3000; ++id) {
        if (id % 100 == 0) table.restart();
        table.add(id);
        table.wait(100ms);
        BOOST_REQUIRE(table.has(id - std::min<std::uint64_t>(id - 1, 1199)));
    }
    BOOST_TEST(table.keys.size() < 1320U);
}

BOOST_AUTO_TEST_CASE(a_quiet_sender_keeps_its_old_keys_beside_a_busy_one) {
    Table table{10};
    table.add(1, 1, 1);
    table.add(2, 3);
    for (std::uint64_t id = 3; id <= 100; ++id) table.add(id, 1, 2);
    for (int restarts = 0; restarts < 2; ++restarts) {
        table.wait(3min);
        for (std::uint64_t id = 1; id <= 100; ++id) BOOST_TEST(table.has(id) == (id <= 2 || id > 90));
        table.restart();
    }
}

BOOST_AUTO_TEST_CASE(one_token_or_client_cannot_take_the_room_of_the_others) {
    Table table{100, 9000};
    BOOST_TEST(table.flood(1, 1) == 8000U);
    BOOST_TEST(table.keys.has_room_for(Table::digest(0, 1, 2)));
    for (std::uint32_t scope = 2; scope < 1000; ++scope) table.flood(1, scope);
    BOOST_TEST(table.keys.size() == 8471U);
    BOOST_TEST(table.flood(3, 0) > 400U);
    BOOST_TEST(table.keys.size() < 9000U);
    table.wait(3min);
    BOOST_TEST(table.flood(1, 1) > 7000U);
}

BOOST_AUTO_TEST_CASE(the_default_limits_have_room_for_10000_keys_a_second_from_one_token) {
    const IdempotencyLimits limits;
    Table table{limits.keys_min / 100, limits.keys_max / 100};
    for (std::uint64_t id = 1; id <= std::uint64_t{100} * 300; ++id) {
        BOOST_REQUIRE(table.keys.has_room_for(Table::digest(id)));
        table.add(id);
        table.wait(10ms);
    }
}

BOOST_AUTO_TEST_CASE(a_key_that_was_stored_again_counts_from_its_second_use) {
    Table table{1};
    table.add(1);
    table.wait(100s);
    table.add(1);
    table.add(2);
    table.wait(100s);
    BOOST_REQUIRE(table.has(1));
    BOOST_TEST(table.keys.find(Table::digest(1))->first.value == 2U);
}

BOOST_AUTO_TEST_CASE(a_checkpoint_that_lists_its_keys_by_sender_is_read_in_order) {
    Table table{2};
    const auto key = [](std::uint64_t id, std::uint32_t client) {
        return StoredKey{Table::digest(id, client), {id}, 1, {id}, static_cast<WallTime>(id)};
    };
    table.keys.reset({{}, {}, 0, {}, {key(2, 1), key(3, 1), key(1, 3)}}, table.now);
    BOOST_TEST((table.keys.all().to_vector() == std::vector{key(1, 3), key(2, 1), key(3, 1)}));
    BOOST_TEST(table.keys.window_start_us() == 2);  // client 1 may have had older keys
}

BOOST_AUTO_TEST_CASE(the_window_starts_after_every_evicted_key) {
    Table table{10};
    for (std::uint64_t id = 1; id <= 30; ++id) {
        BOOST_TEST((table.keys.window_start_us() == 0) == (id <= 10));
        table.wall_us = static_cast<WallTime>(id);
        table.add(id);
    }
    BOOST_TEST(table.keys.window_start_us() == 1);
    table.wait(3min);
    BOOST_TEST(table.keys.window_start_us() == 21);
    // A quiet sender's old key does not widen the window of the others.
    auto keys = table.keys.all();
    keys.push_front({Table::digest(99, 3), {}, 1, {}, 5});
    table.keys.reset({{}, {}, 0, {}, keys, 21}, table.now);
    table.add(31);
    BOOST_TEST(table.keys.window_start_us() == 21);
}

BOOST_AUTO_TEST_CASE(a_client_gains_nothing_by_inventing_scopes) {
    Table table{100};
    for (std::uint32_t id = 1; id <= 1000; ++id) table.add(id, id < 50 ? 1 : 3, id < 50 ? 0 : id);
    table.wait(3min);
    BOOST_TEST(table.has(1));
    BOOST_TEST(table.keys.size() <= 200U);
}

BOOST_AUTO_TEST_CASE(abandoned_scopes_do_not_take_the_whole_table) {
    Table table{1000};
    for (std::uint32_t id = 1; id <= 1500; ++id) table.add(id, 1, id <= 1000 ? id : 0);
    for (std::uint32_t id = 2001; id <= 3000; ++id) table.add(id, 3);
    table.wait(3min);
    BOOST_TEST(table.has(1500));
}

BOOST_AUTO_TEST_CASE(the_table_agrees_with_a_simple_model) {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
        std::mt19937_64 random{seed};
        Table table{1 + random() % 300};
        std::vector<std::pair<std::uint64_t, Duration>> added;
        Duration time{};
        for (int step = 0; step < 3000; ++step) {
            const auto id = random() % 4000;
            table.add(id, static_cast<std::uint32_t>(1 + id % 3), static_cast<std::uint32_t>(id % 7));
            added.emplace_back(id, time);
            const Duration pause{random() % 100 == 0 ? random() % 60'000'000 : random() % 50'000};
            table.wait(pause);
            time += pause;
            if (random() % 500 == 0) table.restart();
            const auto newer = random() % added.size();
            const auto [old_id, added_at] = added[added.size() - 1 - newer];
            if (newer < table.limits.keys_min || time - added_at <= 2min)
                BOOST_REQUIRE_MESSAGE(table.has(old_id), seed);
        }
        table.wait(3min);
        BOOST_TEST(table.keys.size() <= 2 * table.limits.keys_min);
        for (const auto& key : table.keys.all().to_vector())
            BOOST_REQUIRE(table.keys.find(key.digest)->first >= key.first);
    }
}

BOOST_AUTO_TEST_SUITE_END()
