#include "tests/unit/ledger/world/site.hpp"

#include <fmt/format.h>

#include <algorithm>
#include <boost/test/unit_test.hpp>

#include "ring/ledger/output/output_reader.hpp"
#include "ring/services/inspect/audit.hpp"
#include "tests/unit/ledger/world/messages.hpp"
#include "tests/unit/why.hpp"

namespace anel::test {

LedgerOptions options_of(const Site& site) {
    LedgerOptions options;
    options.folder = site.disk.folder();
    options.adopt = !site.book.start().empty();
    options.boot = boot(site.boot_name);
    options.durable = [&disk = site.disk](const tl::expected<Round, Error>& round) {
        if (round) disk.vouch(round->value);
    };
    return options;
}

namespace {

/// Returns the size of the whole output, even if a rotated file has been truncated.
std::size_t size_of_output(const std::filesystem::path& folder) {
    FileSystem files;
    auto folders = open_folder_to_read(folder);
    BOOST_REQUIRE(folders && open_inner_folders(*folders));
    const auto output = OutputReader::open(files, *folders);
    return output && *output ? (*output)->size().value() : 0;
}

}  // namespace

void recover(Site& site, std::uint64_t vouched, std::size_t moment) {
    const std::size_t size_before = size_of_output(site.disk.folder());
    const auto read_before = read_from(site.disk.folder());
    auto ledger = must_open(options_of(site));
    auto history = ledger->read({0});
    BOOST_REQUIRE_MESSAGE(history.has_value(), why(history));
    const auto grant = must_grant(*ledger, history->tip.epoch.value);
    history = ledger->read({0});
    const auto tip = history.value().tip;
    const auto output = output_of(site.disk.folder());
    site.book.found(output, tip.round.value, vouched, moment);
    // Readers do not depend on recovery: they must get the same messages before and after it.
    BOOST_REQUIRE_MESSAGE(!read_before.error || tip.round.value == 0,
                          (read_before.error ? read_before.error->text : ""));
    // After a failed write, readers must not return the record until a grant has rewritten it.
    const auto least = site.has_failed_write ? site.book.text(vouched) : site.book.text();
    BOOST_REQUIRE((read_before.text.starts_with(least) && site.book.text().starts_with(read_before.text)));
    BOOST_REQUIRE((must_read(site.disk.folder()) == site.book.text()));
    BOOST_REQUIRE_LE(output.size(), std::max(size_before, output.find_last_not_of(" \n") + 2));
    Sessions sessions;
    if (history->snapshot) {
        sessions.insert(history->snapshot->sessions.begin(), history->snapshot->sessions.end());
    }
    for (const auto& round : history->rounds) {
        take_changes(sessions, round.changes);
    }
    BOOST_REQUIRE((sessions == site.book.sessions()));
    BOOST_REQUIRE((tip.sequence == site.book.snapshot().sequence));
    const std::string client = fmt::format("boot {} after {}", site.boot_name, tip.round.value);
    const auto round = site.book.hello(client);
    must_append(*ledger, grant.segment, round);
    site.book.decided(round, 0);
    const auto text = site.book.message(client, "b");
    must_append(*ledger, grant.segment, text);
    site.book.decided(text, 0);
    must_sync(*ledger, grant.segment, site.book.rounds());
    BOOST_REQUIRE((output_of(site.disk.folder()) == output + text.text));
    ledger->checkpoint(site.book.snapshot());
    ledger->wait_for_checkpoint();
}

void reboot_and_audit(Site& site) {
    ++site.boot_name;
    recover(site, site.book.rounds(), 0);
    const auto report = audit(site.disk.folder());
    BOOST_REQUIRE_MESSAGE(report.has_value(), why(report));
    BOOST_REQUIRE_MESSAGE(!report->difference, report->difference.value_or(""));
    BOOST_REQUIRE_EQUAL(report->last_round.value, site.book.rounds());
}

Result<void> add_round(FileLedger& ledger, SegmentNumber segment, const RoundRecord& round, Site& site) {
    Book& book = site.book;
    if (auto written = ledger.write_record(segment, RoundRecord{round}); !written) {
        book.tried(round);
        return written;
    }
    if (auto done = ledger.decide(segment, round.round); !done) {
        book.tried(round);
        return done;
    }
    book.decided(round, site.disk.moment());
    return ledger.write_output(round.round);
}

}  // namespace anel::test
