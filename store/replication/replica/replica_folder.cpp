#include "store/replication/replica/replica_folder.hpp"

#include "common/base/try.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {

Result<bool> is_whole_copy(const std::filesystem::path& folder, std::optional<BootId> boot) {
    auto ledger = open_to_read(folder);
    if (ledger && boot) ledger->boot = *boot;
    const auto found =
        ledger.and_then([](OpenedLedger& opened) { return verify_ledger(opened.view(), opened.output); });
    const auto error = found ? found->failure : found.error();
    // An I/O error does not mean that the copy is damaged.
    if (error && error->code == ErrorCode::io_failed) return std::unexpected{*error};
    // Text that exists only in the journal is fine, since a backup of a running node may miss the latest text.
    return !error && check_restorable(*found) && !found->has(FindingKind::unreadable) &&
           found->has(FindingKind::ledger_copied) && found->has_all_text() && !found->has(FindingKind::trailing);
}

Error with_hint_for_replica(Error error) {
    if (!error.hint.for_replica.empty()) error.hint = Hint{error.hint.for_replica};
    return error;
}

}  // namespace anel
