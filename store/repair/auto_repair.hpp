// Undoes accidents with output.txt that need no operator's decision. Every node writes missing text again, and the demos
// also undo edits.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"

namespace anel {

/// Returns whether auto_repair() has something to do, or its reason to refuse. Changes nothing, so nodes may be running.
/// Fails like open_to_read(), or with `modified_externally` if auto_repair() would refuse. Fails with `folder_unusable`
/// if the folder is marked as moved or unfinished, or with the error that stopped the check of the ledger.
Result<bool> needs_auto_repair(const std::filesystem::path& folder);

enum class Accidents { all, missing_text };

/// Repairs an output.txt that was changed, replaced or deleted, and adopts a copied folder. Foreign text is saved first.
///
/// Refuses with `modified_externally`, before changing anything, if messages would be lost, if a node is running, or if the
/// folder is a backup or a replica. Unless text is only missing, it also refuses a folder with keys, named readers or a recorded backup. The hint
/// has the command to run. With `missing_text`, a running node causes `try_again` instead.
/// Also fails like needs_auto_repair() or repair().
/// @return one line that says what happened, or an empty string if there is no ledger or nothing to repair
Result<std::string> auto_repair(const std::filesystem::path& folder, Accidents accidents = Accidents::all);

/// Whether output.txt was truncated, moved or deleted, the rest of it is unchanged, and the journal has all that is missing.
/// Reads no more than the journal covers. Safe while nodes run, but a round that is being written counts as missing.
[[nodiscard]] bool lacks_only_text(const std::filesystem::path& folder);

/// Lets the nodes of a folder take turns at writing missing text again, once all of them have stopped.
class TextHealer {
public:
    /// Create this before the node starts. Its recovery writes the newest text again by itself, so this records a repair if
    /// more is missing than a crash explains.
    explicit TextHealer(std::filesystem::path folder);

    /// Call this after the node has failed, and has released its locks. It waits for the other nodes. Fails like auto_repair().
    /// @param saw_lack  lacks_only_text() was true while the node ran
    /// @return whether the text is back, by whichever node, so that this one should start again
    Result<bool> heal(bool saw_lack) const;

private:
    [[nodiscard]] std::int64_t last_healed() const;
    static Result<void> record_repair(const File& record);

    std::filesystem::path folder_;
    std::int64_t healed_before_ = 0;
};

}  // namespace anel
