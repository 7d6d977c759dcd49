// Tracks the ledger's history as rounds are decided, and as power cuts or the operator roll them back.
#include <format>

#include "tests/simulation/judge/judge.hpp"

namespace anel::simulation {

void Judge::decided(StoredRound stored) {
    world_.count("rounds");
    DecidedRound round{std::move(stored)};
    round.true_us = world_.true_wall_us();
    check_round(round);
    periods_.insert(period_of(round.record.wall_us));
    add(round);
}

Judge::DecidedRound::DecidedRound(StoredRound stored)
    : StoredRound{std::move(stored)}, messages{read_classic(record.text)} {}

void Judge::add(const DecidedRound& round) {
    const auto& record = round.record;
    for (const auto& change : record.changes) {
        const auto before = sessions_.find(change.client_id);
        if (before != sessions_.end() && (!change.session || change.session->instance != before->second.instance)) {
            retired_[{change.client_id, before->second.instance}] = record.round;
        }
        if (change.session && change.session->session_epoch == record.round)
            predecessors_[{change.client_id, record.round}] =
                before == sessions_.end() ? Round{} : before->second.session_epoch;
    }
    apply(record, sessions_);
    for (std::size_t index = 0; index < round.messages.size(); ++index) {
        const auto& payload = round.messages[index].payload;
        written_.try_emplace(payload, WrittenMessage{record.round, Sequence{record.first.value + index}});
        check_refusal(payload);
        const auto& pushed = known(payload);
        if (pushed.key.empty() || payload != pushed.request) continue;
        requests_of_key_[pushed.key].push_back(pushed.request);
        stored_keys_.emplace_back(pushed.key, round.true_us);
    }
    text_.resize(round.offset);
    text_ += record.text;
    rounds_.push_back(round);
    all_rounds_.try_emplace(round.hash, round);
}

void Judge::became_durable(Round round) {
    for (; durable_ < round; durable_ = durable_.next()) {
        all_rounds_.at(rounds_.at(durable_.value - forgotten_).hash).was_durable = true;
    }
}

bool Judge::has(std::uint64_t hash) const {
    const auto found = all_rounds_.find(hash);
    if (found == all_rounds_.end()) return hash == 0;
    const auto number = found->second.record.round.value;
    return number <= newest_round() && rounds_.at(number - forgotten_ - 1).hash == hash;
}

void Judge::rebuild_up_to(std::uint64_t hash) {
    std::vector<const DecidedRound*> chain;
    for (; hash != 0; hash = chain.back()->previous_hash) {
        const auto round = all_rounds_.find(hash);
        if (round == all_rounds_.end())
            throw Violation{"S4: the journal continues from a round that was never decided"};
        chain.push_back(&round->second);
    }
    rounds_.clear();
    written_.clear();
    requests_of_key_.clear();
    stored_keys_.clear();
    sessions_.clear();
    retired_.clear();
    text_.clear();
    for (auto round = chain.rbegin(); round != chain.rend(); ++round) add(**round);
}

void Judge::recovered(std::uint64_t base_hash, std::vector<StoredRound> rounds, Cause cause) {
    const auto durable_hash = reported_durable_.value == 0 ? 0 : rounds_.at(reported_durable_.value - 1).hash;
    rebuild_up_to(base_hash);
    for (auto& stored : rounds) {
        // An undecided record that survived becomes part of the ledger, because no other round took its slot.
        const DecidedRound round{std::move(stored)};
        if (cause == Cause::power_cut && !all_rounds_.contains(round.hash)) check_round(round);
        add(round);
    }
    if (cause == Cause::power_cut) {
        if (!has(durable_hash)) {
            throw Violation{std::format("S2: only {} rounds survived a power cut, but {} were durable", rounds_.size(),
                                        reported_durable_.value)};
        }
        check_acked_written();
    } else {
        restored_to_ = newest();
        reported_durable_ = {};
        std::erase_if(acked_, [&](const std::string& payload) { return !written_.contains(payload); });
        acked_at_.clear();
    }
    durable_ = {};
    became_durable(newest());
    hops_.clear();
    granted_.clear();
}

void Judge::rounds_discarded(std::uint64_t last_hash) {
    world_.strike(Fault::round_lost);
    rebuild_up_to(last_hash);
    if (newest() < durable_) {
        throw Violation{
            std::format("S2: a grant kept only {} rounds, but {} were durable", newest().value, durable_.value)};
    }
    check_acked_written();
}

void Judge::migrated() {
    became_durable(newest());
    hops_.clear();
    granted_.clear();
}

void Judge::copied(const std::string& process, const StoredRound& round) const {
    if (all_rounds_.contains(round.hash)) return;
    throw Violation{std::format("S7: {} copied round {} to its folder, but the log never contained it", process,
                                round.record.round.value)};
}

void Judge::check_text(std::uint64_t offset, std::string_view text) const {
    const auto wanted = std::string_view{text_}.substr(std::min<std::size_t>(offset, text_.size()), text.size());
    if (text == wanted) return;
    for (std::size_t at = 0; at < text.size(); ++at) {
        const bool is_of_round = at < wanted.size() && wanted[at] != '\0';
        if (is_of_round ? text[at] == wanted[at] : text[at] == ' ' || text[at] == '\n') continue;
        throw Violation{
            std::format("S5: byte {} of the output is {}", offset + at,
                        is_of_round ? "different from its round's text" : "outside any round, but not blank")};
    }
}

void Judge::check_acked_written() const {
    for (const auto& payload : acked_) {
        if (!written_.contains(payload)) throw Violation{std::format("S2: the acked message '{}' was lost", payload)};
    }
    for (const auto& [sequence, payload] : acked_at_) {
        Round round;
        if (const auto* message = at(sequence, round); message == nullptr || message->payload != payload)
            throw Violation{std::format("S2: the acked copy of '{}' at sequence {} was lost", payload, sequence.value)};
    }
}

void Judge::forget_below(Round round) {
    auto last = rounds_.begin();
    for (; last != rounds_.end() && std::next(last) != rounds_.end() && last->record.round < round; ++last) {
        apply(last->record, forgotten_sessions_);
        for (const auto& message : last->messages) {
            written_.erase(message.payload);
            pushed_.erase(message.payload);
            acked_.erase(message.payload);
        }
        all_rounds_.erase(last->hash);
        ++forgotten_;
        forgotten_sequence_ = {last->record.first.value + last->record.count - 1};
    }
    rounds_.erase(rounds_.begin(), last);
    std::erase_if(retired_, [&](const auto& each) { return each.second < round; });
    std::erase_if(
        hops_, [&](const auto& each) { return each.first.second.value + 10'000 < hops_.rbegin()->first.second.value; });
}

// --- readers -------------------------------------------------------------------------------------

void Judge::check_read_round(const std::string& reader, const Cursor& before, const RoundText& given,
                             bool must_be_durable) const {
    const auto fail = [&](std::string_view promise, std::string_view what) {
        throw Violation{std::format("{}: {} had read up to sequence {}, and received round {} starting at {}: {}",
                                    promise, reader, before.sequence.value, given.round.value, given.first.value,
                                    what)};
    };
    const auto found = all_rounds_.find(given.hash);
    if (found == all_rounds_.end()) fail("S5", "the round was never decided");
    const auto& round = found->second;
    if (must_be_durable && !round.was_durable) fail("S5", "the round is not durable");
    if (given.first != before.sequence.next()) fail("S4", "that is not the next message");
    const auto& record = round.record;
    // After a restore, a cursor without a hash may point into the middle of a round.
    const bool is_rest = was_restored() && before.hash == 0 && given.first > record.first;
    if (given.round != record.round || given.wall_us != record.wall_us ||
        given.first.value + given.count != record.first.value + record.count ||
        !(is_rest ? record.text.ends_with(given.text) : given.first == record.first && given.text == record.text)) {
        fail("S5", "it differs from the decided round");
    }
    auto previous = all_rounds_.find(round.previous_hash);
    while (previous != all_rounds_.end() && previous->second.record.count == 0) {
        previous = all_rounds_.find(previous->second.previous_hash);
    }
    if (before.hash != 0 && (previous == all_rounds_.end() || previous->first != before.hash)) {
        fail("S7", "it belongs to a different history, and the reader got no error");
    }
    world_.count("messages read", given.count);
}

bool Judge::are_removed(Sequence first, Sequence end) const {
    return std::ranges::all_of(rounds_, [&](const DecidedRound& round) {
        const auto& record = round.record;
        return record.count == 0 || record.first < first || record.first >= end || was_removed(round.file);
    });
}

Sequence Judge::last_sequence() const {
    return rounds_.empty() ? Sequence{} : Sequence{rounds_.back().record.first.value + rounds_.back().record.count - 1};
}

}  // namespace anel::simulation
