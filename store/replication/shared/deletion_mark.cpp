#include "store/replication/shared/deletion_mark.hpp"

#include <poll.h>
#include <sys/inotify.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <format>
#include <functional>
#include <optional>
#include <set>
#include <variant>

#include "common/base/file_watch.hpp"
#include "common/base/thread_name.hpp"
#include "common/base/try.hpp"
#include "common/files/io/retry.hpp"
#include "common/text/concat.hpp"
#include "common/text/lines.hpp"
#include "ring/ledger/output/removals.hpp"
#include "ring/transport/mailbox.hpp"

namespace anel {
namespace {

constexpr int check_again_ms = 1000;
/// Running nodes announce themselves twice a second. Missing one only leads to a refusal.
constexpr std::chrono::milliseconds register_poll_interval{100};
constexpr int register_polls_max = 30;

/// Stored as "0 1 2" if node 0 was the first to delete, while nodes 1 and 2 have everything, or as "- 0 1 2".
struct Marks {
    std::optional<std::uint64_t> first_deleter;
    std::set<std::uint64_t> complete;
};

/// Also writes marks that have not changed, because only a write confirms that the read was not stale.
Result<Marks> update_marks(SharedValue& value, const std::function<void(Marks&)>& change) {
    return retry_on_race(
        [&]() -> Result<Marks> {
            const auto seen = ANEL_TRY(value.read());
            std::string_view text = seen.text;
            Marks marks{parse_number(take_until(' ', text)), {}};
            while (const auto node = parse_number(take_until(' ', text))) marks.complete.insert(*node);
            change(marks);
            const auto deleter = marks.first_deleter ? std::to_string(*marks.first_deleter) : "-";
            if (ANEL_TRY(value.replace(seen.position, std::format("{} {}", deleter, join(marks.complete, " ")))))
                return marks;
            return try_again("the marks of deletions change faster than they can be read");
        },
        [](const Error& last) { return failure(ErrorCode::unreachable, last.cause); });
}

/// One node's mark.
class OwnMark {
public:
    OwnMark(SharedValue& value, const Folders& folders, NodeId self) : value_{value}, folders_{folders}, self_{self} {}

    /// Brings the servers up to date, if they respond. Returns true once they know of a deletion, which is final.
    bool update() {
        const auto removed = removed_up_to(folders_.anel);
        if (!removed) return false;
        const bool has_deleted = removed->value_or(0) > 0;
        const auto set_mark = [&](Marks& marks) {
            if (has_deleted) marks.first_deleter = marks.first_deleter.value_or(self_.value);
            if (has_deleted) marks.complete.erase(self_.value);
            else marks.complete.insert(self_.value);
        };
        if (marked_ != has_deleted && update_marks(value_, set_mark)) marked_ = has_deleted;
        return marked_.value_or(false);
    }

private:
    SharedValue& value_;
    const Folders& folders_;
    NodeId self_;
    std::optional<bool> marked_;
};

}  // namespace

Result<void> check_may_fetch_all(SharedValue& marks, NodeRegister& nodes, LedgerId ledger) {
    const auto [deleter, complete] = ANEL_TRY(update_marks(marks, [](Marks&) {}));
    if (!deleter) return {};
    for (int polls = 0; polls < register_polls_max && !complete.empty(); ++polls) {
        const auto& running = nodes.refresh();
        if (std::ranges::any_of(running, [&](const auto& one) { return complete.contains(one.first.value); }))
            return {};
        std::this_thread::sleep_for(register_poll_interval);
    }
    return failure(ErrorCode::folder_unusable,
                   std::format("old messages of ledger {:016x} were deleted, first by node {}, and a node on an empty "
                               "folder would serve them again",
                               ledger.value, *deleter),
                   "run anel backup FOLDER COPY on another machine, and start this node on that copy "
                   "(reference/machines.md, \"Folders\")");
}

std::jthread mark_deletions(SharedValue& marks, const Folders& folders, NodeId self) {
    OwnMark mark{marks, folders, self};
    if (mark.update()) return {};
    const auto removals = folders.path / ledger_folder / removals_folder;
    return std::jthread{[mark, removals](const std::stop_token& stop) mutable {
        name_this_thread("anel-deletions");
        FileWatch watch;
        Mailbox<std::monostate> stopped;
        const std::stop_callback wake{stop, [&] { stopped.put({}); }};
        std::array<pollfd, 2> events{{{watch.descriptor(), POLLIN, 0}, {stopped.descriptor(), POLLIN, 0}}};
        for (bool is_last = false; !is_last; ::poll(events.data(), events.size(), check_again_ms)) {
            is_last = stop.stop_requested();
            watch.add(removals, IN_CREATE | IN_MOVED_TO);  // the folder may be created later
            watch.clear();
            if (mark.update()) return;
        }
    }};
}

}  // namespace anel
