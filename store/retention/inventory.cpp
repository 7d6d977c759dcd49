#include "store/retention/inventory.hpp"

#include <algorithm>
#include <string>
#include <vector>

#include "ring/ledger/index/round_index.hpp"
#include "ring/ledger/output/removals.hpp"
#include "store/search/word_index.hpp"

namespace anel {

Result<void> Inventory::list(const Folders& folders) {
    std::vector<Entry> listed(range_.newest + 1 - std::min(range_.first, range_.newest), Entry{.index = 0});
    const auto note = [&](std::optional<std::uint64_t> Entry::* part, std::uint64_t number) {
        if (number >= range_.first && number <= range_.newest) listed[number - range_.first].*part = 0;
    };
    for (const auto& name : ANEL_TRY(folders.data.names()))
        note(name.ends_with(".zst") ? &Entry::archive : &Entry::plain, rotated_number(name).value_or(0));
    for (const auto number : ANEL_TRY(list_word_indexes(folders))) note(&Entry::words, number);
    for (auto number = range_.first; const auto& entry : listed) record(number++, entry);
    for (growing_ = range_.newest; growing_ > range_.first && !folders.data.find(index_name(growing_));) --growing_;
    return {};
}

Result<void> Inventory::update(const Folders& folders, const Manifest& known, bool needs_sizes) {
    range_ = ANEL_TRY(read_manifest_range(folders.anel, known));
    if (needs_sizes && !std::exchange(has_sizes_, true)) growing_ = 0;
    else if (!has_sizes_ && growing_ == 0) ANEL_TRY(list(folders));
    // Go from newest to oldest, so that an index is measured after we have seen whether a newer one exists.
    const std::uint64_t lowest = std::clamp(growing_, range_.first, std::max(range_.first, range_.newest));
    for (auto number = range_.newest; number >= lowest; --number) {
        examine(folders, number);
        const auto found = entries_.find(number);
        if (found != entries_.end() && found->second.index) growing_ = std::max(growing_, number);
    }
    for (std::uint64_t number = 0; number != oldest() && oldest() != 0;) {
        number = oldest();
        examine(folders, number);
    }
    return {};
}

void Inventory::examine(const Folders& folders, std::uint64_t number) {
    const auto size_of = [&](const std::string& name) {
        const auto status = folders.data.find(name);
        return status ? std::optional{in_blocks(status->bytes)} : std::nullopt;
    };
    // Compression creates the archive before it deletes the plain file, so this order finds at least one of them.
    record(number, {size_of(rotated_name(number)), size_of(archive_name(number)), size_of(index_name(number)),
                    size_of(word_index_name(number))});
}

void Inventory::record(std::uint64_t number, const Entry& now) {
    const Entry before = std::exchange(entries_[number], now);
    if (now == Entry{}) entries_.erase(number);
    if (now == before) return;
    bytes_ = bytes_ - before.bytes() + now.bytes();
    if (now.plain || now.archive || now == Entry{}) textless_.erase(number);
    else textless_.insert(number);
    if (now.plain) plain_.insert(number);
    else plain_.erase(number);
    if (now.words ? !now.archive : now.archive && !now.plain) unindexed_.insert(number);
}

std::uint64_t Inventory::find_missing(const Folders& folders) {
    const auto is_retained = [&](const auto& one) { return !textless_.contains(one.first) && one.second.index; };
    for (std::pair<std::uint64_t, std::uint64_t> examined;;) {
        const auto older = std::ranges::find_if(entries_, is_retained);
        const auto missing = older == entries_.end() ? textless_.end() : textless_.upper_bound(older->first);
        if (missing == textless_.end() || *missing >= range_.newest) return 0;
        // Both entries may be out of date. Files are deleted oldest first, so examine the older one last.
        const std::pair found{older->first, *missing};
        if (std::exchange(examined, found) == found) return found.second;
        examine(folders, found.second);
        examine(folders, found.first);
    }
}

std::uint64_t Inventory::find_missing_oldest(const Folders& folders) {
    // Retention records a removal before it makes it, so a later look at the record cannot miss one that we have seen.
    const auto removed = [&] { return removed_up_to(folders.anel).value_or(std::nullopt).value_or(UINT64_MAX); };
    const auto first = entries_.upper_bound(removed());
    if (first == entries_.end() || first->first >= range_.newest) return 0;
    const auto number = first->first;
    examine(folders, number);
    const auto found = entries_.find(number);
    return found != entries_.end() && !found->second.plain && !found->second.archive && number > removed() ? number : 0;
}

FileNumbers Inventory::review_next(const Folders& folders, std::uint64_t count) {
    FileNumbers numbers;
    for (count = std::min(count, range_.newest - std::min(range_.first, range_.newest)); count > 0; --count) {
        reviewed_ = (reviewed_ > range_.first ? reviewed_ : range_.newest) - 1;
        examine(folders, reviewed_);
        numbers.insert(reviewed_);
    }
    return numbers;
}

}  // namespace anel
