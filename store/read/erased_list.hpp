// `.anel/erased` lists the messages that are to stay erased. A message is added once its erasure is recorded and it has
// left the journal, and before its file is rewritten. `.anel/erasing` has the erasure that is under way.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <optional>
#include <string>

#include "common/files/data_folder/folders.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

inline constexpr const char* erased_list_name = "erased";
inline constexpr const char* erasing_name = "erasing";
inline constexpr std::size_t erased_ranges_max = 1'000'000;

struct Erasure {
    SequenceSet sequences;
    std::string reason{};  ///< one line; empty in `.anel/erased`
};

/// Returns an empty erasure if the file is missing. Also fails with `ledger_damaged` or `unsupported`.
Result<Erasure> read_erasure(const Folders& folders, const char* name);
/// Durably replaces the file, or deletes it if there are no sequences.
Result<void> write_erasure(const Folders& folders, const char* name, const Erasure& erasure);
inline Result<SequenceSet> read_erased(const Folders& folders) {
    return ANEL_TRY(read_erasure(folders, erased_list_name)).sequences;
}

/// Copies the list to a ledger that ends with this message. A damaged list is copied as it is.
Result<void> copy_erased(const Folders& from, const Folders& to, Sequence end);

/// Keeps erasures and healing apart for as long as the returned file is open. Otherwise, a healed copy could replace
/// an erased file. Also fails with `folder_unusable` if another process has the lock.
Result<File> lock_out_rewrites(const Folders& folders);

}  // namespace anel
