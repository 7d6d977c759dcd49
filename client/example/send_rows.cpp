// Sends the rows of a SQLite table to a ring, each exactly once, however often this program is killed.
// Usage: send_rows 127.0.0.1:5001,127.0.0.1:5002 CLIENT_ID DATABASE
// If the ring uses keys, set ANEL_KEY to the key file.
// The table is `events(id INTEGER PRIMARY KEY, body TEXT)`. Its ids must be 1, 2, 3, ... without gaps, and
// the newest row must never be deleted. anel-relay (docs/guides/outbox.md) has no such restrictions.
#include <sqlite3.h>
#include <anel/producer.hpp>

#include <chrono>
#include <cstdlib>
#include <functional>
#include <iostream>
#include <string>
#include <vector>

using namespace anel::client;
using namespace std::chrono;
using Row = std::vector<std::string>;

sqlite3* database = nullptr;

[[noreturn]] void fail(const std::string& why) {
    std::cerr << why << '\n';
    std::_Exit(1);
}

/// Runs and commits one statement, and calls `each` for every result row.
void execute(const char* sql, const Row& values = {}, const std::function<void(const Row&)>& each = {}) {
    sqlite3_stmt* statement = nullptr;
    if (sqlite3_prepare_v2(database, sql, -1, &statement, nullptr) != SQLITE_OK) fail(sqlite3_errmsg(database));
    for (int at = 0; const auto& value : values) sqlite3_bind_text(statement, ++at, value.c_str(), -1, SQLITE_STATIC);
    while (sqlite3_step(statement) == SQLITE_ROW) {
        Row row;
        for (int at = 0; at < sqlite3_column_count(statement); ++at) {
            const auto* bytes = static_cast<const char*>(sqlite3_column_blob(statement, at));
            row.emplace_back(bytes, bytes + sqlite3_column_bytes(statement, at));
        }
        each(row);
    }
    if (sqlite3_finalize(statement) != SQLITE_OK) fail(sqlite3_errmsg(database));
}

int main(int argc, char** argv) {
    if (argc != 4) fail("usage: send_rows NODES CLIENT_ID DATABASE");
    const std::string name = argv[2];
    if (sqlite3_open(argv[3], &database) != SQLITE_OK) fail(sqlite3_errmsg(database));
    execute("PRAGMA synchronous = EXTRA");  // so that a commit survives a power cut
    execute("CREATE TABLE IF NOT EXISTS anel(name TEXT PRIMARY KEY, state TEXT)");
    const auto save = [&](const std::string& state) -> std::expected<void, std::string> {
        execute("REPLACE INTO anel VALUES (?, ?)", {name, state});
        return {};
    };

    ProducerOptions stored{.save_state = save};
    execute("SELECT state FROM anel WHERE name = ?", {name}, [&](const Row& row) { stored.state = row[0]; });
    execute("SELECT coalesce(max(id), 0) FROM events", {},
            [&](const Row& row) { stored.max_count = std::stoull(row[0]); });
    Options options{.nodes = parse_nodes(argv[1]).value(), .client_id = name};
    if (const char* key = std::getenv("ANEL_KEY"); key != nullptr && *key != 0) options.key_file = key;
    auto producer = Producer::open(options, stored);
    if (!producer) fail(to_text(producer.error()));
    const auto count = producer->resume(hours{1});
    if (!count) fail(to_text(count.error()));
    execute("SELECT id, body FROM events WHERE id > ? ORDER BY id", {std::to_string(*count)}, [&](const Row& row) {
        const auto now = duration_cast<microseconds>(system_clock::now().time_since_epoch());
        if (const auto posted = producer->post(std::stoull(row[0]), row[1], now.count()); !posted)
            fail(to_text(posted.error()));
    });
    if (const auto flushed = producer->flush(hours{1}); !flushed) fail(to_text(flushed.error()));
    return save(producer->progress().state) ? 0 : 1;
}
