#include "store/repair/healing/heal_steps.hpp"

#include <algorithm>

#include "ring/ledger/opened_ledger.hpp"
#include "store/read/erased_list.hpp"
#include "store/read/erased_text.hpp"
#include "store/repair/damage.hpp"
#include "store/repair/surviving_journal.hpp"

namespace anel {

Result<HealSource> HealSource::open(const std::filesystem::path& path) {
    ANEL_TRY(damage_in(open_to_read(path)));  // damage is no reason to refuse the source
    HealSource source;
    auto& folders = source.folders_ = ANEL_TRY(DataFolder::open(path, Intent::read));
    source.journal_ = ANEL_TRY(read_surviving_journal(folders));
    const auto manifest = ANEL_TRY(reconstruct_manifest(folders, source.journal_));
    source.output_.emplace(ANEL_TRY(OutputReader::open_as(manifest, folders)));
    source.last_round_ = {manifest.back().base_round + count_index_entries(folders, manifest.back().number)};
    for (const auto& [round, record] : source.journal_.records) {
        source.last_round_ = std::max(source.last_round_, round);
        if (record.is_chained && record.whole && record.header.text_bytes > 0)
            source.journal_text_[record.header.output_offset + record.header.text_bytes] = record.whole->text;
    }
    return source;
}

std::optional<IndexEntry> HealSource::entry(Round round, const IndexEntry& before) {
    const auto& file = output_->manifest().with_round(round);
    if (std::exchange(index_file_, file.number) != file.number) {
        auto index = IndexReader::open(folders_, file);
        index_ = index ? std::move(*index) : IndexReader{};
    }
    if (const auto indexed = index_.stored(round, round).value_or(std::nullopt)) return indexed;
    const auto record = journal_.records.find(round);
    if (record == journal_.records.end()) return std::nullopt;
    const auto found = index_entry(record->second.header, before);
    return record->second.is_chained || TextCheck{text()}.has(found) ? std::optional{found} : std::nullopt;
}

std::vector<StoredKey> HealSource::keys() const {
    auto keys = journal_.checkpoint ? journal_.checkpoint->snapshot.keys.to_vector() : std::vector<StoredKey>{};
    for (const auto& [round, record] : journal_.records)
        keys.insert(keys.end(), record.keys.begin(), record.keys.end());
    return keys;
}

Result<void> HealSource::keep_erasures_of(const Folders& healed) {
    erased_ = ANEL_TRY(read_erased(healed));
    return {};
}

ReadAt HealSource::text() const { return with_erasures(std::bind_front(&HealSource::read_stored, this), erased_); }

Result<std::size_t> HealSource::read_stored(std::span<std::byte> into, std::uint64_t at) const {
    std::size_t got = output_->read(into, at).value_or(0);
    for (auto one = journal_text_.upper_bound(at); one != journal_text_.end(); ++one) {
        const auto& [end, record] = *one;
        const std::uint64_t begin = std::max(at, end - record.size());
        if (begin - at > got) break;
        const auto piece = as_bytes(record).last(end - begin).first(std::min(end, at + into.size()) - begin);
        std::ranges::copy(piece, into.subspan(begin - at).begin());
        got = std::max(got, begin - at + piece.size());
    }
    return got;
}

}  // namespace anel
