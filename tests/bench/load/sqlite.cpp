// SQLite as its documentation advises for several processes: a write-ahead log, a busy timeout, and BEGIN IMMEDIATE.
// With synchronous=FULL, each commit syncs that log.
#include <memory>
#include <stdexcept>

#include "tests/bench/load/processes.hpp"

#ifdef ANEL_HAS_SQLITE
#include <sqlite3.h>

namespace anel::bench {
namespace {

class Database {
public:
    explicit Database(const std::string& path) {
        sqlite3* opened = nullptr;
        const int code = sqlite3_open(path.c_str(), &opened);
        connection_.reset(opened);
        check(code);
        check(sqlite3_busy_timeout(opened, 120'000));
        check(sqlite3_exec(opened,
                           "PRAGMA journal_mode=WAL; PRAGMA synchronous=FULL;"
                           "CREATE TABLE IF NOT EXISTS log (sequence INTEGER PRIMARY KEY, message TEXT)",
                           nullptr, nullptr, nullptr));
        begin_ = prepare("BEGIN IMMEDIATE");
        insert_ = prepare("INSERT INTO log (message) VALUES (?)");
        commit_ = prepare("COMMIT");
    }

    /// Inserts `count` rows in one transaction.
    void append_durably(const std::string& message, std::size_t count) {
        check(sqlite3_bind_text(insert_.get(), 1, message.data(), static_cast<int>(message.size()), nullptr));
        run(begin_);
        for (; count > 0; --count) run(insert_);
        run(commit_);
    }

private:
    using Statement = std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)>;

    void check(int code) const {
        if (code != SQLITE_OK && code != SQLITE_DONE) throw std::runtime_error{sqlite3_errmsg(connection_.get())};
    }
    Statement prepare(const char* text) const {
        sqlite3_stmt* statement = nullptr;
        check(sqlite3_prepare_v2(connection_.get(), text, -1, &statement, nullptr));
        return {statement, sqlite3_finalize};
    }
    void run(const Statement& statement) const {
        check(sqlite3_step(statement.get()));
        check(sqlite3_reset(statement.get()));
    }

    std::unique_ptr<sqlite3, int (*)(sqlite3*)> connection_{nullptr, sqlite3_close};
    Statement begin_{nullptr, sqlite3_finalize};
    Statement insert_{nullptr, sqlite3_finalize};
    Statement commit_{nullptr, sqlite3_finalize};
};

}  // namespace

void run_sqlite(const Load& load) {
    {
        const Database created{load.path};
    }  // and closed, because a connection must not cross a fork
    run_clients(load, [&](std::size_t number, Meter& meter) {
        Database database{load.path};
        const auto message = load.payload();
        while (!meter.over()) {
            const auto begun = Clock::now();
            database.append_durably(message, load.batch);
            meter.acked(number, load.batch);
            meter.took(number, Clock::now() - begun);
        }
    });
}

}  // namespace anel::bench
#else
void anel::bench::run_sqlite(const Load&) { throw std::runtime_error{"built without libsqlite3-dev"}; }
#endif
