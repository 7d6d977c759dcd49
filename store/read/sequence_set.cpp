#include "store/read/sequence_set.hpp"

#include <algorithm>
#include <format>
#include <iterator>

#include "common/text/lines.hpp"

namespace anel {

void SequenceSet::add(Sequence first, Sequence last) {
    auto next = ranges_.upper_bound(first);
    if (next != ranges_.begin() && std::prev(next)->second.next() >= first) --next;
    for (; next != ranges_.end() && next->first <= last.next(); next = ranges_.erase(next)) {
        first = std::min(first, next->first);
        last = std::max(last, next->second);
    }
    ranges_.emplace_hint(next, first, last);
}

void SequenceSet::add(const SequenceSet& other) {
    for (const auto& [first, last] : other.ranges_) add(first, last);
}

std::uint64_t SequenceSet::count() const {
    std::uint64_t members = 0;
    for (const auto& [first, last] : ranges_) members += last.value - first.value + 1;
    return members;
}

std::optional<Sequence> SequenceSet::first_from(Sequence from) const {
    const auto next = ranges_.upper_bound(from);
    if (next != ranges_.begin() && std::prev(next)->second >= from) return from;
    return next == ranges_.end() ? std::nullopt : std::optional{next->first};
}

SequenceSet SequenceSet::within(Sequence first, Sequence last) const {
    SequenceSet part;
    for (auto from = first_from(first); from && *from <= last;) {
        const Sequence end = std::min(last, std::prev(ranges_.upper_bound(*from))->second);
        part.add(*from, end);
        from = first_from(end.next());
    }
    return part;
}

SequenceSet SequenceSet::without(const SequenceSet& other) const {
    SequenceSet rest;
    for (const auto& [first, last] : ranges_) {
        Sequence from = first;
        const auto holes = other.within(first, last);
        for (const auto& [hole_first, hole_last] : holes.ranges_) {
            if (from < hole_first) rest.add(from, {hole_first.value - 1});
            from = hole_last.next();
        }
        if (from <= last) rest.add(from, last);
    }
    return rest;
}

std::string SequenceSet::text() const {
    constexpr std::size_t ranges_shown_max = 10;
    std::string text = count() == 1 ? "sequence" : "sequences";
    for (std::size_t shown = 0; const auto& [first, last] : ranges_) {
        if (shown == ranges_shown_max)
            return std::format("{} and {} more", text, within(first, ranges_.rbegin()->second).count());
        text += std::format("{}{}", shown++ == 0 ? " " : ", ", first.value);
        if (last != first) text += std::format(" to {}", last.value);
    }
    return text;
}

std::string SequenceSet::list() const {
    std::string text;
    for (const auto& [first, last] : ranges_) {
        text += std::format("{}{}", text.empty() ? "" : ",", first.value);
        if (last != first) text += std::format("..{}", last.value);
    }
    return text;
}

std::optional<SequenceSet> SequenceSet::parse(std::string_view list) {
    SequenceSet set;
    while (!list.empty()) {
        const auto part = trimmed(take_until(',', list));
        const auto dots = part.find("..");
        const auto first = parse_number<std::int64_t>(part.substr(0, dots)).value_or(0);
        const auto last = dots == part.npos ? first : parse_number<std::int64_t>(part.substr(dots + 2)).value_or(0);
        if (first < 1 || last < first) return std::nullopt;
        set.add({static_cast<std::uint64_t>(first)}, {static_cast<std::uint64_t>(last)});
    }
    return set;
}

}  // namespace anel
