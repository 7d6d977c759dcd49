// An incremental backup's hold on its data folder: a named reader that keeps retention from deleting what the backup lacks.
//
// Its name has two parts, as in `backup-3f2a91c4-77e0b1d2`. The first stands for the target's path, so a copy of a backup
// gets a hold of its own. The second stands for the backup's series, so disks that take turns at one path do too. Until
// the first copy is complete, it has no series, and a hold without the second part keeps everything.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/files/data_folder/folders.hpp"
#include "ring/core/ledger.hpp"

namespace anel {

/// Returns the name of the hold for the backup that is in this folder now. Fails like read_contents().
Result<std::string> hold_name_of(const std::filesystem::path& target);
/// Creates or replaces the hold of a backup that ends here. Also fails like make_reader().
Result<void> make_hold(const Folders& folders, const std::filesystem::path& target, Round round, Sequence sequence);

/// A backup without a hold is better than none, so these functions keep their error for the caller to report.
class BackupHold {
public:
    BackupHold(std::filesystem::path folder, const std::filesystem::path& target);

    /// Call this before a first copy begins.
    void keep_everything();
    /// Call this when the backup in the target is known to continue the folder's history, and durably ends here.
    void move_to(Round round, Sequence sequence);
    /// Call this last, with the cause if the update has failed.
    void finish(const std::optional<Error>& failure);

    /// The name of the hold, if this object has created it.
    [[nodiscard]] const std::optional<std::string>& created() const { return created_; }
    /// The holds of other backups that were at the same path.
    [[nodiscard]] const std::vector<std::string>& others() const { return others_; }
    [[nodiscard]] const std::optional<Error>& error() const { return error_; }

private:
    /// Runs a step on the data folder, unless that folder is a backup itself.
    void change(const std::function<Result<void>(const Folders&)>& step);

    std::filesystem::path folder_;
    std::filesystem::path target_;
    std::string path_;  ///< see ReaderName::backup
    std::string stem_;  ///< the first part of the name
    std::string name_;  ///< empty until the series is known
    bool keeps_everything_ = false;
    std::optional<std::string> created_;
    std::vector<std::string> others_;
    std::optional<Error> error_;
};

}  // namespace anel
