#include "tests/simulation/clients/reader.hpp"

#include <format>

#include "store/read/folder_reader.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

Reader::Reader(Cluster& cluster, std::size_t number)
    : cluster_{cluster},
      world_{cluster.world},
      name_{std::format("reader {}", number)},
      is_named_{number == 0 && cluster.world.plan.has_named_reader} {}

void Reader::start() {
    if (program_ != nullptr) return;
    auto& station = cluster_.any_station();
    const auto again = [this] {
        program_ = nullptr;
        world_.events.after(world_.random.between(1ms, 200ms), [this] { start(); });
    };
    // A copy is no replica of the log before its node has said so in the folder.
    if (cluster_.has_log() && !station.folder->is_in_use()) return again();
    program_ =
        &cluster_.kernel.spawn(name_, station, Program::Role::tool, [this, &station] { follow(station); }, again);
}

void Reader::restart() {
    if (program_ != nullptr) cluster_.kernel.kill(*program_, "it starts again");
}

std::optional<Cursor> Reader::commit_cursor(FolderReader& folder, std::optional<Cursor> done) {
    const auto committed = folder.commit_cursor({"tea", done, done && !cluster_.reader_has_name});
    cluster_.kernel.check_alive();
    if (committed) return committed->cursor;
    if (program_->met_error || program_->met_full_disk) cluster_.kernel.exit(committed.error().text);
    throw Violation{std::format("S6: the name of {} is refused without a cause: {}", name_, committed.error().text)};
}

void Reader::take_cursor(FolderReader& folder) {
    const auto cursor = commit_cursor(folder, std::nullopt);
    if (!cursor && cluster_.reader_has_name) throw Violation{"S2: the name of a reader is lost"};
    if (cursor && cursor->sequence > handled_) throw Violation{"S2: a name is ahead of its reader"};
    if (cursor && cursor->sequence > folder.end() && !cluster_.judge.was_restored()) {
        throw Violation{"S7: a name is ahead of its folder"};
    }
    cursor_ = cursor ? *cursor : commit_cursor(folder, Cursor{}).value();
    cluster_.reader_has_name = true;
}

void Reader::follow(Station& station) {
    // Its name must not be in a ledger whose own name a power cut may still take.
    while (is_named_ && !station.folder->is_in_use()) cluster_.kernel.sleep(20ms);
    FolderReader folder{station.data()};
    if (is_named_) take_cursor(folder);
    while (true) {
        const auto wakes = station.wakes;
        const bool was_calm = !world_.faults;
        const auto outcome = read_some(station, folder);
        if (outcome == Outcome::messages) continue;
        const auto pause = world_.random.between(100us, 1000ms);
        // Now and then it falls behind by many checkpoints.
        if (outcome == Outcome::error || world_.random.chance(0.05)) cluster_.kernel.sleep(pause);
        if (outcome == Outcome::error || wakes != station.wakes) continue;
        // Without faults no wake-up may be lost. If one is, this reader never gets to the end.
        cluster_.kernel.wait_for(&station.wakes, was_calm ? std::nullopt : std::optional{world_.now() + pause});
    }
}

Reader::Outcome Reader::read_some(Station& station, FolderReader& folder) {
    const auto closings = station.closings;
    const bool was_closed = station.is_closed;
    const Before before{.was_empty = cluster_.judge.newest() == Round{},
                        .was_recovered = station.folder->is_recovered()};
    const auto looked = folder.refresh();
    const auto batch = looked ? folder.read(cursor_, world_.random.between(1, 3000)) : std::unexpected{looked.error()};
    cluster_.kernel.check_alive();
    const bool is_disturbed = was_closed || closings != station.closings;
    if (!batch) {
        told(batch.error(), before, is_disturbed);
        return Outcome::error;
    }
    for (const auto& round : batch->rounds) {
        // A backup may have a round that was decided and not durable yet.
        cluster_.judge.check_read_round(name_, cursor_, round, !is_disturbed);
        cursor_ = {batch->next.ledger, round.last(), round.hash};
    }
    handled_ = std::max(handled_, cursor_.sequence);
    if (is_named_ && !batch->rounds.empty()) commit_cursor(folder, cursor_);
    return batch->rounds.empty() ? Outcome::nothing : Outcome::messages;
}

void Reader::told(const ReadError& error, Before before, bool is_disturbed) {
    world_.tell([&] { return std::format("{} is told {}: {}", name_, name_of(error.fault), error.text); });
    if (program_->met_error) cluster_.kernel.exit("its disk has failed");
    if (is_disturbed) return;
    const auto& judge = cluster_.judge;
    if (error.fault == ReadFault::no_ledger && (before.was_empty || judge.newest() == Round{})) return;
    // After a power cut, foreign text may take the place of lost text, until recovery has written that again.
    const bool was_appended_to = world_.struck[static_cast<std::size_t>(Fault::text_appended)] > 0;
    if (error.fault == ReadFault::damaged && was_appended_to && !before.was_recovered) return;
    // A snapshot may have the reader's round without the mark that it is durable. The first grant makes up for that.
    const bool may_lack_cursor = cluster_.has_log() || !before.was_recovered || !judge.has(cursor_.hash);
    if (error.fault == ReadFault::removed && !is_named_ && error.resume > cursor_.sequence.next() &&
        (judge.was_restored() || judge.are_removed(cursor_.sequence.next(), error.resume))) {
        world_.strike(Fault::reader_told_removed);
        cursor_ = {cursor_.ledger, {error.resume.value - 1}, 0};
    } else if (error.fault == ReadFault::other_ledger && judge.was_restored()) {
        cursor_.ledger = {};  // its hash says whether the new ledger has its position
    } else if (error.fault == ReadFault::other_history && judge.was_restored() && may_lack_cursor) {
        world_.strike(Fault::reader_told_restored);
        cursor_ = {};
    } else {
        throw Violation{std::format("S6: {} is refused without a cause: {}", name_, error.text)};
    }
}

bool Reader::done() const {
    const auto& judge = cluster_.judge;
    // A copy does not refuse a cursor beyond its end, because other machines may be ahead. Nor does any folder refuse
    // one without a hash.
    const bool is_beyond = judge.was_restored() && (cluster_.has_log() || cursor_.hash == 0);
    if (is_beyond && cursor_.sequence > judge.last_sequence()) return true;
    return cursor_.sequence == judge.last_sequence() && judge.has(cursor_.hash);
}

std::string Reader::describe() const {
    return std::format("{}: at {} of {}", name_, cursor_.sequence.value, cluster_.judge.last_sequence().value);
}

}  // namespace anel::simulation
