#include "ring/ledger/durable_rounds.hpp"

#include <algorithm>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "ring/ledger/output/text_state.hpp"

namespace anel {

Result<void> DurableRounds::refresh(Evidence evidence) {
    ANEL_TRY(retry_on_race([&] {
        auto tailed = tail_journal(evidence);
        if (!tailed) newest_.reset();
        return tailed;
    }));
    return forget_indexed();
}

bool DurableRounds::is_stale() {
    const auto named = find_file(opened_.folders.path / ledger_folder / "ledger");
    const auto own = opened_.file.handle().status();
    if (!named || !own || named->inode != own->inode || named->device != own->device) return true;
    if (!newest_) return false;
    if (!newest_->status_in(opened_.folders.journal)) return true;
    if (last_.round <= newest_->base_round() || recent_.empty()) return false;
    // The file may have been overwritten in place with an older version.
    const auto header = newest_->header_at(last_.round.value - newest_->base_round().value);
    return !header || position_after(*header, {}).hash != last_.hash;
}

std::optional<BootId> DurableRounds::remote_writer() const {
    if (!newest_ || !(opened_.is_remote || newest_->from_earlier_boot())) return std::nullopt;
    const auto fresh = view_.open_segment(newest_->number(), Access::read).value_or(nullptr);
    if (!fresh || fresh->base_round().value + fresh->durable() <= last_.round.value) return std::nullopt;
    return fresh->header().boot;
}

Result<std::optional<std::uint64_t>> DurableRounds::text_end() {
    if (!newest_ || newest_->from_earlier_boot()) return std::nullopt;
    const std::uint64_t end = std::max(last_.output_end(), newest_->header().gap_begin);
    if (checked_text_end_ >= end) return end;
    const auto mark = ANEL_TRY(view_.newest_mark());
    auto& at = checked_text_end_;
    at = std::max({at, ANEL_TRY(output().begin()), mark ? mark->output_end : opened_.file.identity().adopted_bytes});
    for (Bytes text; at < end; at += text.size()) {
        text.resize(std::min<std::uint64_t>(end - at, 256 * 1024));
        text.resize(ANEL_TRY(output().read(text, at)));
        // The output never contains NUL bytes, so finding one means that a page was lost.
        if (as_text(text).find('\0') != std::string_view::npos) return std::nullopt;
        if (text.empty()) return at >= last_.output_offset ? std::optional{end} : std::nullopt;
    }
    return end;
}

Result<bool> DurableRounds::may_be_behind() {
    if (opened_.folders.is_replicated()) return true;
    return newest_ && newest_->sealed() && ANEL_TRY(newest_->count_records()) > newest_->decided();
}

Result<void> DurableRounds::make_durable_here(Sequence last) {
    if (last <= synced_) return {};
    if (!newest_ || newest_->base_round().value + newest_->durable() >= last_.round.value) return {};
    ANEL_TRY(newest_->handle().sync_if_possible());
    synced_ = last_sequence();
    return {};
}

Result<void> DurableRounds::begin_at_checkpoint() {
    const auto untrimmed = ANEL_TRY(find_untrimmed_journal(view_));
    if (untrimmed.newest.value == 0) return {};  // the journal is empty
    newest_ = ANEL_TRY(view_.open_segment(untrimmed.lowest, Access::read));
    if (!newest_) return try_again(std::format("segment {} was trimmed during the read", untrimmed.lowest.value));
    const auto mark = untrimmed.mark.value_or(CheckpointMark{});
    recent_.clear();
    last_ = {.first = mark.sequence.next(),
             .wall_us = mark.wall_us,
             .output_offset = mark.output_end,
             .rising_from = mark.rising_from,
             .round = mark.round};
    return {};
}

Result<void> DurableRounds::tail_journal(Evidence evidence) {
    if (!newest_) ANEL_TRY(begin_at_checkpoint());
    while (newest_) {
        Segment& segment = *newest_;
        const bool may_be_closed =
            evidence == Evidence::records || segment.sealed() || segment.from_earlier_boot() || opened_.is_remote;
        auto next = may_be_closed ? ANEL_TRY(view_.open_segment(segment.number().next(), Access::read)) : nullptr;
        if (!next) {
            if (may_be_closed && ANEL_TRY(view_.is_trimmed(segment.number()))) {
                return try_again(std::format("segment {} was trimmed during the read", segment.number().value));
            }
            const std::uint64_t slots = ANEL_TRY(readable_slots(evidence));
            ANEL_TRY(take_slots(segment, slots));
            return opened_.output.open_up_to(segment.header().output);
        }
        if (last_.round > next->base_round()) {
            return modified_externally(
                std::format("round {} was discarded by a recovery while it was being read", last_.round.value),
                "read again");
        }
        segment.set_final_slots(next->header().previous_slots);
        ANEL_TRY(take_slots(segment, next->header().previous_slots));
        newest_ = std::move(next);
    }
    return {};
}

Result<std::uint64_t> DurableRounds::readable_slots(Evidence evidence) {
    Segment& segment = *newest_;
    const std::uint64_t base = segment.base_round().value;
    const std::uint64_t known = std::max(segment.durable(), std::max(last_.round.value, base) - base);
    const bool needs_records = evidence == Evidence::records || segment.from_earlier_boot();
    if (!needs_records && segment.decided() <= known) return known;
    const bool takes_all = read_level_ == ReadLevel::decided || opened_.folders.is_replicated();
    if (!takes_all && !needs_records) return known;
    return takes_all ? segment.count_kept(known) : segment.count_durable(known);
}

Result<void> DurableRounds::take_slots(Segment& segment, std::uint64_t slots) {
    const std::uint64_t base = segment.base_round().value;
    if (last_.round.value < base) {
        return ledger_damaged(std::format(".anel/journal/{} does not start right after round {}",
                                          segment.number().value, last_.round.value),
                              hints::salvage(opened_.folders.path));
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
    if (from <= last_indexed()) {
        const auto entry =
            ANEL_TRY(index_.first_intact(view_.folders, output().manifest(), from, std::min(to, last_indexed())));
        if (entry) return entry;
        from = last_indexed().next();
    }
    if (from > to) return std::nullopt;
    return recent_[from.value - last_indexed().value - 1];
}

Result<std::optional<std::string_view>> DurableRounds::unwritten_text(Round round, BytesView found) {
    if (round <= last_indexed() || ANEL_TRY(output().is_removed(file_of(round)))) return std::nullopt;
    Segment* segment = newest_.get();
    if (older_ && round > older_->base_round() && round.value <= older_->base_round().value + *older_->final_slots()) {
        segment = older_.get();
    }
    while (round <= segment->base_round()) {
        const std::uint64_t slots = segment->header().previous_slots;
        older_ = ANEL_TRY(view_.open_segment({segment->number().value - 1}, Access::read));
        if (!older_) return std::nullopt;  // a checkpoint has written the text meanwhile
        older_->set_final_slots(slots);
        segment = older_.get();
    }
    const auto text = ANEL_TRY(segment->read(round.value - segment->base_round().value, record_)).text;
    const PendingRewrite pending{.is_last_round = round == last_.round,
                                 .is_after_reboot = newest_->from_earlier_boot()};
    return classify_text(found, text, pending) != TextState::foreign ? std::optional{text} : std::nullopt;
}

void DurableRounds::close_files() {
    opened_.output.forget_rotated();
    index_.close();
    older_.reset();
}

}  // namespace anel
