// `anel backup`, `restore` and `migrate`.
//
// `anel` contains only commands.cpp, which has their options and help. The rest of this feature is in `anel-extras`.
#pragma once

#include <string>
#include <vector>

#include "common/cli/command.hpp"

namespace anel::command {

struct BackupFlags {
    std::string folder;
    std::string target;
    bool update = false;
    bool verify = false;
    bool json = false;
};

struct RestoreFlags {
    std::string backup;
    std::string folder;
    std::string retention_bytes;
    bool accept_loss = false;
    bool replica = false;
    bool json = false;
};

struct MigrateFlags {
    std::string folder;
    std::vector<std::string> targets;
};

[[nodiscard]] Command backup_command(const Run<BackupFlags>& run);
[[nodiscard]] Command restore_command(const Run<RestoreFlags>& run);
[[nodiscard]] Command migrate_command(const Run<MigrateFlags>& run);

// These do the work, and return the exit code.
[[nodiscard]] int run_backup(const BackupFlags& flags);
[[nodiscard]] int run_restore(const RestoreFlags& flags);
[[nodiscard]] int run_migrate(const MigrateFlags& flags);

}  // namespace anel::command
