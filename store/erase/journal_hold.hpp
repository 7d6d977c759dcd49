// Gets old messages out of `.anel`. Segment files are reused, so one can keep text long after it was trimmed. Nodes
// never reuse a file that is open, so we hold all of them open until a rotation has pushed them out of the journal.
//
// All functions can fail with `io_failed` or `sync_failed`.
#pragma once

#include <map>

#include "common/files/data_folder/folders.hpp"

namespace anel {

class JournalHold {
public:
    /// Opens every file of the journal and every spare.
    static Result<JournalHold> take(const Folders& folders);

    /// Lets go of the journal, and returns true, if its files have never had any text.
    /// Also fails like open_to_read() or LedgerSnapshot::take().
    Result<bool> release_if_blank();
    /// Whether the ring still writes to a held file, so that it has to rotate.
    Result<bool> has_newest_segment() const;
    /// Durably deletes the held files that the ring no longer needs, and the copies of old output blocks. Returns the
    /// path of a file that has to be waited for, or an empty string once there is none.
    Result<std::string> release();

private:
    explicit JournalHold(Folders folders) : folders_{std::move(folders)} {}
    /// Returns the names of the held files in this subfolder of `.anel`.
    Result<std::vector<std::string>> held_in(const Folder& folder) const;
    Result<void> remove_spares() const;
    Result<std::string> remove_last_blocks() const;

    Folders folders_;
    std::map<std::uint64_t, File> held_;  ///< by inode
};

/// Frees the space of a deleted file gradually, so that the ring's syncs do not stall.
void free_gently(File file);

}  // namespace anel
