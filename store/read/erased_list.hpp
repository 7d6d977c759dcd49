// `.anel/erased` lists the messages that are to stay erased. A message is added once its erasure is recorded and it has
// left the journal, and before its file is rewritten. `.anel/erasing` has the erasure that is under way, and
// `.anel/erasure-records` the records of the earlier ones.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <optional>
#include <span>
#include <string>
#include <vector>

#include "common/files/data_folder/folders.hpp"
#include "common/reading/round_text.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

inline constexpr const char* erased_list_name = "erased";
inline constexpr const char* erasing_name = "erasing";
inline constexpr const char* erasure_records_name = "erasure-records";
/// Has a random word, with which the off-site script tells newer snapshots from those that may have erased text.
inline constexpr const char* offsite_erased_name = "offsite-erased";
inline constexpr std::size_t erased_ranges_max = 1'000'000;

struct Erasure {
    SequenceSet sequences;
    std::string reason{};  ///< one line; empty in `.anel/erased`
    LedgerId copy{};       ///< if set, the sequences are those of a backup of this ledger, and may differ from ours
};

/// Returns an empty erasure if the file is missing. Also fails with `ledger_damaged` or `unsupported`.
Result<Erasure> read_erasure(const Folders& folders, const char* name);
/// Durably replaces the file, or deletes it if there are no sequences.
Result<void> write_erasure(const Folders& folders, const char* name, const Erasure& erasure);
inline Result<SequenceSet> read_erased(const Folders& folders) {
    return ANEL_TRY(read_erasure(folders, erased_list_name)).sequences;
}

/// Keeps the list of a folder, and reads it again only after it was replaced.
class ErasedList {
public:
    /// Returns whether it has read the file. Fails like read_erasure().
    Result<bool> refresh(const Folders& folders);
    [[nodiscard]] const SequenceSet& sequences() const { return sequences_; }

private:
    SequenceSet sequences_;
    std::pair<std::uint64_t, std::int64_t> version_;  ///< the file's inode and change time
};

/// Copies the list to a ledger that ends with this message. A damaged list is copied as it is.
Result<void> copy_erased(const Folders& from, const Folders& to, Sequence end);

/// Keeps erasures and healing apart for as long as the returned file is open. Otherwise, a healed copy could replace
/// an erased file. Also fails with `folder_unusable` if another process has the lock.
Result<File> lock_out_rewrites(const Folders& folders);

// The ordinary message that records an erasure: {"anel_erased":[[5,5],[7,9]],"reason":"request 55"}
//
// For a backup with another history, it has a form that no consumer takes for messages of this log:
// {"anel_erased_in_copy":[[5,5]],"ledger":"3f2a91c477e0b1d2","reason":"request 55"}

[[nodiscard]] std::string record_of(const Erasure& erasure);
/// Returns the erasure that this message records, if it has either form.
[[nodiscard]] std::optional<Erasure> erasure_in(const ParsedMessage& message);

/// A record that a ring has stored. It travels with the erased lines, also into copies that end before it.
struct StoredRecord {
    LedgerId ledger;  ///< in which it was stored
    Sequence sequence;
    Erasure erasure;
    std::string proof{};  ///< as `anel prove` prints it; empty until the record is signed

    /// The ledger whose sequences it names.
    [[nodiscard]] LedgerId subject() const { return erasure.copy == LedgerId{} ? ledger : erasure.copy; }
};

/// Skips damaged entries, because the log has the records themselves. Also fails with `unsupported`.
Result<std::vector<StoredRecord>> read_stored_records(const Folders& folders);
/// Durably adds the records that the folder lacks, and the proofs that its own lack.
Result<void> add_stored_records(const Folders& folders, std::span<const StoredRecord> records);

}  // namespace anel
