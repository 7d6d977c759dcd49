#include "tests/simulation/judge/log_watch.hpp"

namespace anel::simulation {

void LogWatch::begins_after(std::uint64_t hash, std::uint64_t file) { at_ = first_ = {.hash = hash, .file = file}; }

std::optional<StoredRound> LogWatch::take_next() {
    constexpr std::size_t fields_size = 79;
    constexpr std::size_t piece_size_max = 1 << 20;
    enum : std::uint64_t { is_grant = 1, is_part = 2, is_barrier = 3 };
    enum : std::uint64_t { begins_file = 1, is_exact = 2, is_compressed = 4 };
    const auto entry = entries_[at_.entries++].text();
    const auto kind = number_at(entry, 1, 1);
    const auto flags = number_at(entry, 58, 1);
    if (kind == is_barrier && (flags & is_exact) == 0) return std::nullopt;
    if (std::pair{number_at(entry, 42), number_at(entry, 50)} != at_.link) return std::nullopt;
    at_.link = {at_.entries, xxh3_of(entry.substr(0, fields_size))};
    if (kind != is_part) return std::nullopt;

    const auto part = number_at(entry, 59, 4);
    if (part == 0) at_.pieces.clear();
    const auto piece = entry.substr(fields_size);
    at_.pieces += (flags & is_compressed) != 0 ? decompressed(piece, piece_size_max) : std::string{piece};
    if (part + 1 < number_at(entry, 63, 4)) return std::nullopt;
    auto round = read_stored_round(at_.pieces, 0);
    if (!round) throw Violation{"S4: the parts of a round in the log do not form a valid record"};
    if ((flags & begins_file) != 0) ++at_.file;
    round->file = at_.file;
    round->may_leave_gap = !std::exchange(at_.has_round, true);
    at_.hash = round->hash;
    return round;
}

void LogWatch::read_new_entries() {
    while (at_.entries < entries_.size()) {
        auto round = take_next();
        if (!round) continue;
        const Round number = round->record.round;
        judge_.decided(std::move(*round));
        judge_.became_durable(number);
    }
}

void LogWatch::reread() {
    for (at_ = first_; at_.entries < entries_.size();) static_cast<void>(take_next());
    judge_.recovered(at_.hash, {}, Judge::Cause::operator_);
}

}  // namespace anel::simulation
