// The copy of a ledger from which another copy is healed. It may itself be damaged, so anything unreadable is simply
// reported as absent.
#pragma once

#include <map>
#include <optional>

#include "ring/ledger/output/output_reader.hpp"
#include "store/read/sequence_set.hpp"
#include "store/repair/surviving_journal.hpp"

namespace anel {

class HealSource {
public:
    /// Reads the folder as a salvage does, so it needs no intact manifest, checkpoint or journal. Fails with
    /// `folder_unusable` if it has no ledger, and with `unsupported` or `io_failed`.
    static Result<HealSource> open(const std::filesystem::path& path);
    /// Makes text() erase what the healed folder has erased. Fails like read_erased().
    Result<void> keep_erasures_of(const Folders& healed);

    [[nodiscard]] const std::filesystem::path& path() const { return folders_.path; }
    [[nodiscard]] LedgerId id() const { return journal_.identity.id; }
    [[nodiscard]] Round last_round() const { return last_round_; }
    /// Returns the round's entry as it is stored, so it may be flagged as lost, or be a placeholder.
    /// @param before  see index_entry()
    [[nodiscard]] std::optional<IndexEntry> entry(Round round, const IndexEntry& before = {});
    /// Reads by output offset, whether the text is in output.txt, a rotated file, an archive or only the journal.
    [[nodiscard]] ReadAt text() const;
    /// Returns the idempotency keys of its checkpoint and its journal.
    [[nodiscard]] std::vector<StoredKey> keys() const;

private:
    Result<std::size_t> read_stored(std::span<std::byte> into, std::uint64_t at) const;

    Folders folders_;
    SequenceSet erased_;
    SurvivingJournal journal_;
    std::map<std::uint64_t, std::string_view> journal_text_;  ///< keyed by the offset at which the text ends
    std::optional<OutputReader> output_;
    Round last_round_;
    IndexReader index_;
    std::uint64_t index_file_ = 0;  ///< the file that `index_` belongs to
};

/// Compares parts of an output with their checksums.
class TextCheck {
public:
    explicit TextCheck(ReadAt read) : read_{std::move(read)} {}
    /// A read error counts as a mismatch, because that is how a bad sector or a checksumming file system reports rot.
    [[nodiscard]] bool has(const TextPart& part) {
        return part.crc && part.matches(crc_of_text(ahead_, read_, part.bytes).value_or(std::nullopt));
    }
    [[nodiscard]] bool has(const IndexEntry& entry) {
        return has(TextPart{{entry.output_offset, entry.output_end()}, entry.text_crc});
    }

private:
    ReadAt read_;
    ReadAhead ahead_;
};

}  // namespace anel
