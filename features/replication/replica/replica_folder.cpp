#include "features/replication/replica/replica_folder.hpp"

#include "common/base/try.hpp"

namespace anel {

RepairOptions adoption_options(const std::filesystem::path& folder, std::optional<BootId> boot) {
    RepairOptions options;
    options.folder = folder;
    options.mode = RepairMode::adopt;
    options.keep_id = true;
    options.boot = boot;
    return options;
}

Result<bool> is_whole_copy(const std::filesystem::path& folder, std::optional<BootId> boot) {
    auto options = adoption_options(folder, boot);
    options.dry_run = true;
    auto found = repair(options);
    // An I/O error does not mean that the copy is damaged.
    if (!found && found.error().code == ErrorCode::io_failed) return forward_error(found);
    return found && found->is_whole_copy();
}

Error with_hint_for_replica(Error error) {
    if (!error.hint.for_replica.empty()) error.hint = Hint{error.hint.for_replica};
    return error;
}

}  // namespace anel
