// Tells which version of Anel wrote a data folder.
#pragma once

#include <optional>

#include "common/files/data_folder/folders.hpp"
#include "common/protocol/format.hpp"

namespace anel {

/// A ledger whose format is older than today's. Only `anel repair --adopt`, `restore` and `reset` accept one.
struct OldFormat {
    /// Format 8 has today's layout, so it can be migrated in place. An earlier ledger has to be rebuilt from its text.
    bool has_current_layout = false;
    OutputFormat output = OutputFormat::classic;
};

/// Returns nullopt if there is no such ledger, or if it is not old.
/// @param ledger  the ledger's folder within the data folder
[[nodiscard]] std::optional<OldFormat> old_format_of(const Folders& folders, const char* ledger = ledger_folder);

/// Durably gives the file `ledger` of format 8 the header of today's format. A damaged header stays damaged.
/// Fails with `disk_full`, `io_failed` or `sync_failed`.
Result<void> raise_ledger_version(const File& ledger);

}  // namespace anel
