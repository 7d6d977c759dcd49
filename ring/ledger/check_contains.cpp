// Checks that the ledger still contains the rounds that a running node has applied. An operator may have restored an
// older version of the folder while the node was paused.
//
// For example, node 1 applies round 70 and is paused. A backup with 50 rounds is copied over the same files, and new
// nodes decide different rounds 51 to 90. If node 1 simply continued from round 71, its sessions and messages would no
// longer match the ledger.
#include <fcntl.h>

#include <cerrno>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/io/system_calls.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/output/manifest_file.hpp"

namespace anel {
namespace {

/// Returns true if the index entry for the round matches `known`. Used for rounds that are no longer in the journal.
/// Also returns true if the index has no usable entry, because damage to old files must not stop a node.
Result<bool> index_contains(const LedgerView& view, const Tip& known) {
    const auto manifest = ANEL_TRY(read_manifest(view.folders.anel));
    auto index = ANEL_TRY(IndexReader::open(view.folders, manifest.with_round(known.round)));
    const auto entry = ANEL_TRY(index.first_intact(known.round, known.round));
    return !entry || (entry->last() == known.sequence && entry->wall_us == known.wall_us);
}

}  // namespace

Result<bool> FileLedger::contains(const Tip& known) {
    ANEL_TRY(go_to_newest());
    if (newest() == nullptr) return true;
    // Nodes never delete an unsealed segment. If ours is gone and the folder still has a complete journal, someone must
    // have replaced the journal.
    const bool has_name = newest()->status_in(folders_.journal).has_value();
    if (!has_name && !newest()->sealed() && !newest()->from_earlier_boot() && find_untrimmed_journal(view()))
        return false;
    if (known.round.value == 0) return true;
    std::unique_ptr<Segment> older;
    Segment* segment = nullptr;
    if (const auto number = ANEL_TRY(segment_after(known.round))) {
        const auto cached = segments_.find(*number);
        if (cached == segments_.end()) older = ANEL_TRY(view().open_segment(*number, Access::read));
        segment = cached == segments_.end() ? older.get() : cached->second.get();
    }
    if (segment == nullptr) return index_contains(view(), known).value_or(true);
    const std::uint64_t slot = known.round.value - segment->base_round().value;
    if (slot > ANEL_TRY(segment->slots())) return false;
    const auto there = ANEL_TRY(segment->position_at(slot));
    return there.sequence == known.sequence && there.wall_us == known.wall_us;
}

Result<void> FileLedger::check_contains(const Tip& known) {
    if (ANEL_TRY(contains(known))) return {};
    // Rule out a disk failure first: the round may have been lost before it became durable.
    for (const auto& [number, segment] : segments_) {
        ANEL_TRY(segment->handle().sync_data());
    }
    return was_put_back(std::format("round {}, sequence {}", known.round.value, known.sequence.value));
}

Result<void> FileLedger::check_path() const {
    const auto own = ANEL_TRY(folders_.data.status());
    const auto named = status_at(AT_FDCWD, (folders_.path / ".").c_str());  // append "." to follow a symlink
    if (!named && errno != ENOENT && errno != ENOTDIR) return {};           // other errors are inconclusive
    if (named && named->inode == own.inode && named->device == own.device) return file_.check_name(folders_);
    return modified_externally(
        std::format("{} was moved, removed or replaced while this node was running", folders_.path.string()),
        "keep the old folder, which contains the messages this node acked, and restart this node to continue with the "
        "current folder");
}

std::unexpected<Error> FileLedger::was_put_back(std::string_view known) const {
    return modified_externally(
        std::format("{} was rolled back to an earlier state while this node was running; the node had already seen {}, "
                    "so acked messages may be lost",
                    folders_.path.string(), known),
        std::format("run anel verify {}, and restart this node to continue from the folder's current state",
                    folders_.path.string()));
}

}  // namespace anel
