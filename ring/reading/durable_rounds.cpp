#include "ring/reading/durable_rounds.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "ring/ledger/check_start.hpp"
#include "ring/ledger/disk/errors.hpp"

namespace anel {

Result<void> DurableRounds::refresh() {
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        auto tailed = tail_journal();
        if (tailed) return forget_indexed();
        segments_.clear();
        if (tailed.error().code != ErrorCode::fenced) return tailed;
    }
    return failure(ErrorCode::io_failed, "the journal is trimmed faster than it can be read");
}

bool DurableRounds::is_stale() {
    const auto named = status_at(AT_FDCWD, (opened_.folders.path / ledger_folder / "ledger").c_str());
    const auto own = status_at(opened_.file.fd(), "");
    if (!named || !own || named->inode != own->inode || named->device != own->device) return true;
    if (segments_.empty()) return false;
    Segment& newest = *segments_.back();
    if (!newest.status_in(opened_.folders.journal.get())) return true;
    if (last_.round <= newest.base_round() || recent_.empty()) return false;
    // Old bytes may have been copied over the same file.
    const auto header = newest.header_at(last_.round.value - newest.base_round().value);
    return !header || position_after(*header, {}).hash != last_.hash;
}

std::optional<BootId> DurableRounds::remote_writer() const {
    if (segments_.empty() || !(opened_.is_remote || segments_.back()->from_earlier_boot())) return std::nullopt;
    const auto fresh = view_.open_segment(segments_.back()->number(), Access::read).value_or(nullptr);
    if (!fresh || fresh->base_round().value + fresh->durable() <= last_.round.value) return std::nullopt;
    return fresh->header().boot;
}

std::optional<std::uint64_t> DurableRounds::text_end() const {
    if (segments_.empty() || segments_.back()->from_earlier_boot()) return std::nullopt;
    return std::max(last_.output_end(), segments_.back()->header().gap_begin);
}

Result<void> DurableRounds::make_durable_here() {
    if (segments_.empty()) return {};
    const Segment& newest = *segments_.back();
    return newest.base_round().value + newest.durable() < last_.round.value ? sync(newest) : Result<void>{};
}

Result<void> DurableRounds::sync(const Segment& segment) {
    if (view_.files.fdatasync(segment.fd()) == 0 || errno == EINVAL || errno == EROFS) return {};
    return io_failure("sync the journal", errno);
}

Result<void> DurableRounds::begin_at_checkpoint() {
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view_));
    if (untrimmed.newest.value == 0) return {};  // nothing was ever decided
    auto segment = ANEL_TRY(view_.open_segment(untrimmed.lowest, Access::read));
    if (!segment) return fenced("segment {} was trimmed meanwhile", untrimmed.lowest.value);
    segments_.push_back(std::move(segment));
    const auto mark = untrimmed.mark.value_or(CheckpointMark{});
    recent_.clear();
    last_ = {.first = mark.sequence.next(),
             .wall_us = mark.wall_us,
             .output_offset = mark.output_end,
             .rising_from = mark.rising_from,
             .round = mark.round};
    return {};
}

Result<void> DurableRounds::tail_journal() {
    if (segments_.empty()) ANEL_TRY(begin_at_checkpoint());
    while (!segments_.empty()) {
        Segment& segment = *segments_.back();
        const bool may_be_closed = segment.sealed() || segment.from_earlier_boot() || opened_.is_remote;
        auto next = may_be_closed ? ANEL_TRY(view_.open_segment(segment.number().next(), Access::read)) : nullptr;
        if (next) {
            segment.set_final_slots(next->header().previous_slots);
        } else if (may_be_closed && ANEL_TRY(view_.is_trimmed(segment.number()))) {
            return fenced("segment {} was trimmed meanwhile", segment.number().value);
        }
        // Read in this order, because a round is decided before it is durable.
        std::uint64_t durable = reach_ == Reach::durable ? segment.durable() : UINT64_MAX;
        const std::uint64_t decided = ANEL_TRY(segment.slots());
        if (durable < decided && ANEL_TRY(is_replica(opened_.folders))) durable = decided;
        const std::uint64_t slots = next || segment.from_earlier_boot() ? decided : std::min(durable, decided);
        // The records of another boot may be those of a ring on the other side of a share, which has not synced them
        // yet.
        const bool is_new = segment.base_round().value + slots > last_.round.value;
        if (!next && is_new && slots > durable) ANEL_TRY(sync(segment));
        ANEL_TRY(take_slots(segment, slots));
        if (!next) return opened_.output.open_up_to(segment.header().output);
        // A segment that was made since the machine started proves that all text before it is in the output.
        if (!next->from_earlier_boot()) segments_.clear();
        segments_.push_back(std::move(next));
    }
    return {};
}

Result<void> DurableRounds::take_slots(Segment& segment, std::uint64_t slots) {
    const std::uint64_t base = segment.base_round().value;
    if (last_.round.value < base) {
        return ledger_damaged(
            fmt::format(".anel/journal/{} does not continue round {}", segment.number().value, last_.round.value),
            hints::good_copy);
    }
    ANEL_TRY(segment.position_at(slots));
    for (std::uint64_t slot = last_.round.value - base + 1; slot <= slots; ++slot) {
        last_ = index_entry(ANEL_TRY(segment.header_at(slot)), last_);
        recent_.push_back(last_);
    }
    return {};
}

Result<void> DurableRounds::forget_indexed() {
    constexpr std::size_t rounds_between = 10'000;
    if (recent_.size() < forget_at_) return {};
    const auto mark = ANEL_TRY(view_.newest_mark());
    while (mark && recent_.size() > 1 && recent_.front().round <= mark->round) recent_.pop_front();
    forget_at_ = recent_.size() + rounds_between;
    return {};
}

Round DurableRounds::last_round_of(const OutputFile& file) const {
    const auto& manifest = output().manifest();
    return file.number < manifest.back().number ? std::min(Round{manifest.after(file.number).base_round}, last_.round)
                                                : last_.round;
}

Result<std::optional<IndexEntry>> DurableRounds::first_intact(Round from, Round to) {
    to = std::min(to, last_.round);
    while (from <= std::min(to, last_indexed())) {
        if (!index_ || from.value <= index_file_.base_round || from > last_round_of(index_file_)) {
            index_.reset();
            index_file_ = file_of(from);
            index_ = ANEL_TRY(IndexReader::open(view_.files, view_.folders, index_file_));
        }
        const Round last = std::min({to, last_indexed(), last_round_of(index_file_)});
        if (const auto entry = ANEL_TRY(index_->first_intact(from, last))) return entry;
        from = last.next();
    }
    if (from > to) return std::nullopt;
    return recent_[from.value - last_indexed().value - 1];
}

Result<std::optional<std::string_view>> DurableRounds::unwritten_text(Round round) {
    if (round <= last_indexed()) return std::nullopt;
    for (auto segment = segments_.rbegin(); segment != segments_.rend(); ++segment) {
        if (round <= (*segment)->base_round()) continue;
        // The text of a round is written before the next round is decided.
        if (round != last_.round && !(*segment)->from_earlier_boot()) break;
        return ANEL_TRY((*segment)->read(round.value - (*segment)->base_round().value, record_)).text;
    }
    return std::nullopt;
}

void DurableRounds::close_files() {
    opened_.output.forget_rotated();
    index_.reset();
}

}  // namespace anel
