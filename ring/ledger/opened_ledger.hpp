// A ledger opened read-only for readers, verification and backups. The ring may be running.
#pragma once

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

struct OpenedLedger {
    Folders folders;
    LedgerFile file;
    std::optional<CheckpointMark> mark;  ///< the newest checkpoint, read before the output was opened
    OutputReader output;
    BootId boot;             ///< the boot id of the kernel that the ring is assumed to run on
    bool is_remote = false;  ///< the ring may run on another host or VM, so reopen files to see changes
    [[nodiscard]] LedgerView view() const { return {folders, file, boot}; }
};

/// Whether the folder has output from which a ledger could be rebuilt.
[[nodiscard]] bool has_text(const Folders& folders);

enum class MissingOutput {
    refuse,
    allow,  ///< a missing output.txt counts as empty
};

/// Fails with `folder_unusable` if there is no ledger, and with `ledger_damaged` or `modified_externally` if it is
/// incomplete.
/// Also fails with `io_failed`, or with `unsupported` for another format version.
/// @param known  see read_manifest()
[[nodiscard]] Result<OpenedLedger> open_to_read(const std::filesystem::path& folder,
                                                MissingOutput missing = MissingOutput::refuse,
                                                const Manifest& known = {});

}  // namespace anel
