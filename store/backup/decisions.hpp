// A restore brings back messages, not decisions. Erasures, keys, limits and named readers come from the data folder that it
// replaces, and from the later backups of that folder. A damaged file decides nothing. Another log decides only that the
// ring stays closed.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "ring/ledger/output_settings.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/erased_list.hpp"

namespace anel {

/// How the restored folder differs from the backup.
struct KeptDecisions {
    std::string newest;            ///< the path of the newest place that knows decisions; empty if that is the backup
    bool has_old_folder = false;   ///< the replaced folder had this log
    bool has_newest_keys = false;  ///< and its keys could be read
    SequenceSet erased;            ///< messages whose text the backup has
    std::vector<std::string> erased_lost;  ///< the reasons of erasures that named messages which the restore has lost
    bool lacks_proof = false;              ///< the record of a kept erasure is lost, and no proof stands in for it
    std::vector<std::string> revoked_keys;
    std::vector<std::string> newer_keys;
    bool stays_closed = false;              ///< the newest place needs no keys, but the backup does
    bool was_closed = false;                ///< only the replaced log of another ring needed keys, so no client has one
    std::optional<RetentionLimits> limits;  ///< set if they are more generous than the backup's
    RetentionLimits limits_in_force;
    std::vector<std::string> readers;  ///< those that were added, moved or removed
    std::vector<std::string> ignored;  ///< the paths of damaged files
};

struct DecisionSources {
    DataFolder backup;                     ///< the one that was restored
    std::optional<DataFolder> old_folder;  ///< with its `.anel` open
    std::vector<DataFolder> other_backups;
    bool replaces_closed_log = false;  ///< the folder has another log now, which needs keys
};

/// Applies keys, limits and named readers to a restored folder, and adds erasures to its list. The caller erases the text.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, or like FolderReader::refresh().
ReadResult<KeptDecisions> keep_decisions(const std::filesystem::path& restored, const DecisionSources& sources);

}  // namespace anel
