// A ledger opened read-only for readers, verification and backups. The ring may be running.
#pragma once

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

struct OpenedLedger {
    DataFolder folders;
    LedgerFile file;
    std::optional<CheckpointMark> mark;  ///< the newest checkpoint, read before the output was opened
    OutputReader output;
    BootId boot;             ///< the boot id of the kernel that the ring is assumed to run on
    bool is_remote = false;  ///< the ring may run on another host or VM, so reopen files to see changes
    [[nodiscard]] LedgerView view() const { return {folders, file, boot}; }
};

/// A data folder, and the manifest that it had earlier. A thread that opens the ledger again and again keeps one of
/// these, and then reads only the newer entries.
struct KnownLedger {
    /// Implicit, so that any path can stand for a ledger of which nothing is known.
    template <std::convertible_to<std::filesystem::path> Path>
    KnownLedger(const Path& path) : folder{path} {}  // NOLINT(google-explicit-constructor)

    std::filesystem::path folder;
    Manifest manifest;  ///< see read_manifest()
};

enum class MissingOutput {
    refuse,
    allow,  ///< a missing output.txt counts as empty
};

/// Fails with `folder_unusable` if there is no ledger, with `ledger_damaged` or `modified_externally` if it is
/// incomplete, or with `io_failed`.
Result<OpenedLedger> open_ledger(DataFolder folders, MissingOutput missing = MissingOutput::refuse,
                                 const Manifest& known = {});
/// Calls DataFolder::open() with Intent::read, and then open_ledger(). Fails like those.
Result<OpenedLedger> open_to_read(const KnownLedger& ledger, MissingOutput missing = MissingOutput::refuse);

}  // namespace anel
