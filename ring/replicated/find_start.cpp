#include "ring/replicated/find_start.hpp"

#include <fmt/format.h>

#include <thread>

#include "common/try.hpp"
#include "ring/ledger/disk/folder.hpp"
#include "ring/replicated/round_parts.hpp"

namespace anel {
namespace {

constexpr std::chrono::milliseconds ask_again_after{20};
constexpr int read_tries = 50;

/// An entry that was read and decoded.
struct FoundEntry {
    std::uint64_t position = 0;
    LogEntry entry;
    Blob bytes;  ///< which `entry` points into
};
using MaybeFound = Result<std::optional<FoundEntry>>;

template <class Ask>
auto until_answered(Ask ask) {
    while (true) {
        if (const auto answer = ask()) return *answer;
        std::this_thread::sleep_for(ask_again_after);
    }
}

/// None: it is so old that the engine has removed it. No other entry is ever skipped.
/// @param read  what the engine gave at the first try
MaybeFound decode_at(ReplicatedLog& log, std::uint64_t position, std::optional<ReplicatedLog::Entry> read) {
    const auto unreadable = [&](ErrorCode code) {
        return failure(code, fmt::format("position {} of the replicated log cannot be read", position));
    };
    for (int tries = 0; !read || read->position != position; ++tries) {
        if (position < until_answered([&] { return log.range(); }).first) return std::nullopt;
        if (tries == read_tries) return unreadable(ErrorCode::unreachable);
        if (tries > 0) std::this_thread::sleep_for(ask_again_after);
        read = log.read(position);
    }
    const auto entry = decode_log_entry(read->bytes.bytes());
    if (!entry) return unreadable(ErrorCode::ledger_damaged);
    return FoundEntry{position, *entry, std::move(read->bytes)};
}

/// The first entry from `position` on, and before `end`, that is wanted.
template <class Wanted>
MaybeFound find_entry(ReplicatedLog& log, std::uint64_t position, std::uint64_t end, Wanted wanted) {
    const auto long_row = position + 16;  // of other entries: from there they are not asked for one by one
    for (bool follows = false; position < end; ++position) {
        if (position == long_row) {
            log.follow_from(position);
            follows = true;
        }
        auto read = follows ? log.next(std::chrono::seconds{1}) : log.read(position);
        if (!read || read->position != position) follows = false;  // it would stay out of step
        auto found = ANEL_TRY(decode_at(log, position, std::move(read)));
        if (found && wanted(found->entry)) return found;
    }
    return std::nullopt;
}

bool is_anchor(const LogEntry& entry) {
    return entry.part == 0 && (entry.kind != LogEntry::Kind::barrier || entry.exact);
}

/// Whether the last anchor of the log, which names the copy's last round, means the same bytes.
Result<bool> ends_as_copy(ReplicatedLog& log, const FoundEntry& last, std::uint64_t end, const Position& copy) {
    if (last.entry.kind != LogEntry::Kind::part) return last.entry.hash == copy.hash;
    std::uint32_t parts = 0;
    const auto completes_round = [&](const LogEntry& entry) {
        const bool is_of_round = entry.epoch == last.entry.epoch && entry.round == last.entry.round;
        return is_of_round && entry.part == parts && ++parts == entry.parts;
    };
    if (!ANEL_TRY(find_entry(log, last.position, end, completes_round))) return false;
    Bytes piece;
    ANEL_TRY(add_piece(last.entry, piece));
    return piece.size() >= record_header_bytes && position_after(decode_header(piece), {}).hash == copy.hash;
}

}  // namespace

Result<StartInLog> find_start(ReplicatedLog& log, const LogStart& start, const Position& copy) {
    // Only an append shows where the log really ends: a server that is cut off may not know.
    const auto end = until_answered([&] { return log.append(encode(LogEntry{})); });
    const auto first = until_answered([&] { return log.range(); }).first;
    std::optional<FoundEntry> before;  // an anchor with a round that the copy has
    std::optional<FoundEntry> next;    // the anchor after it
    for (std::uint64_t low = first, high = end; low < high;) {
        const auto middle = low + (high - low) / 2;
        auto found = ANEL_TRY(find_entry(log, middle, high, is_anchor));
        if (found && found->entry.round <= copy.round) {
            low = found->position + 1;
            before = std::move(found);
        } else {
            high = middle;
            if (found) next = std::move(found);
        }
    }

    const auto misfit = [&](std::string_view why, std::string_view remedy = copy_another_machine) {
        return unusable(fmt::format("this node's folder has {} rounds, and {}: {}", copy.round.value, why, remedy));
    };
    constexpr auto too_old = "the log does not reach back that far";
    constexpr auto differs = "the replicated log has other ones";
    if (next) {
        const auto& entry = next->entry;
        if (entry.kind != LogEntry::Kind::part || entry.round != copy.round.next()) return misfit(too_old);
        if (entry.hash != copy.hash) return misfit(differs);
        return StartInLog{next->position - 1, entry.epoch, entry.granted};
    }
    if (before) {
        const auto& entry = before->entry;
        if (entry.round < copy.round)
            return misfit(fmt::format("the replicated log ends with round {}", entry.round.value), keep_this_folder);
        if (!ANEL_TRY(ends_as_copy(log, *before, end, copy))) return misfit(differs);
        return StartInLog{before->position, entry.epoch,
                          entry.kind == LogEntry::Kind::grant ? before->position : entry.granted};
    }
    if (first > 1) return misfit(too_old);
    if (copy.round == start.round && copy.hash == start.hash) return StartInLog{};
    return misfit(fmt::format("the replicated log begins after round {} of another folder", start.round.value),
                  copy.round > start.round ? keep_this_folder : copy_another_machine);
}

}  // namespace anel
