// The backup or replica that `anel repair --from` copies from. It is read with the permissions of the user who ran the
// command, and may itself be damaged, so anything unreadable is simply reported as absent.
#pragma once

#include <memory>

#include "ring/services/reading/durable_rounds.hpp"

namespace anel {

class HealSource {
public:
    /// Enter the data folder first. Fails like open_to_read().
    [[nodiscard]] static Result<HealSource> open(FileSystem& files, const std::filesystem::path& path);

    [[nodiscard]] const std::filesystem::path& path() const { return rounds_->ledger().folders.path; }
    [[nodiscard]] LedgerId id() const { return rounds_->ledger().file.identity().id; }
    [[nodiscard]] Round last_round() const { return rounds_->last_round(); }
    [[nodiscard]] std::optional<IndexEntry> entry(Round round);
    /// Reads by output offset, so it does not matter whether the source has rotated or compressed that text yet.
    [[nodiscard]] ReadAt text() const;

private:
    explicit HealSource(std::unique_ptr<DurableRounds> rounds) : rounds_{std::move(rounds)} {}

    std::unique_ptr<DurableRounds> rounds_;
};

/// Compares parts of an output with their checksums.
class TextCheck {
public:
    explicit TextCheck(ReadAt read) : read_{std::move(read)} {}
    /// A read error counts as a mismatch, because that is how a bad sector or a checksumming file system reports rot.
    [[nodiscard]] bool has(const TextPart& part) {
        return part.crc && crc_of_text(ahead_, read_, part.bytes).value_or(std::nullopt) == part.crc;
    }
    [[nodiscard]] bool has(const IndexEntry& entry) {
        return has(TextPart{{entry.output_offset, entry.output_end()}, entry.text_crc});
    }

private:
    ReadAt read_;
    ReadAhead ahead_;
};

}  // namespace anel
