// A ledger that is opened for reading only, by readers, audits and backups. The ring may be running.
#pragma once

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/output_reader.hpp"

namespace anel {

struct OpenedLedger {
    Folders folders;
    LedgerFile file;
    std::optional<CheckpointMark> mark;  ///< of the newest checkpoint, from before the output was opened
    OutputReader output;
    BootId boot;             ///< of the kernel whose mapped words count
    bool is_remote = false;  ///< that may be another kernel than ours, whose writes we see only after an open
    [[nodiscard]] LedgerView view(FileSystem& files) const { return {files, folders, file, boot}; }
};

/// `folder_unusable`: there is no ledger. `ledger_damaged`, `modified_externally`: a part of it is missing.
[[nodiscard]] Result<OpenedLedger> open_to_read(FileSystem& files, const std::filesystem::path& folder);

}  // namespace anel
