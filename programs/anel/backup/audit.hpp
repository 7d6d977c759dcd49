// What `anel backup` does with signed heads: it copies them, and once a week an update checks the backup and the data folder.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/base/progress.hpp"
#include "store/backup/backup.hpp"
#include "store/signing/head.hpp"

namespace anel::command {

class BackupAudit {
public:
    /// Reads the newest head. Create this before the backup begins, so that the copied heads are never ahead of its text.
    /// @param heads  empty for the default
    BackupAudit(std::filesystem::path folder, std::filesystem::path target, const std::string& heads);

    /// Whether a week has passed since the last clean check. The backup keeps that time, out of the data folder's reach.
    [[nodiscard]] bool is_due() const;
    /// Whether the data folder has lost signed messages, which calls for an audit at once.
    [[nodiscard]] bool is_behind_signer(const BackupReport& report) const;
    /// Says why a signed log's heads cannot be copied or audited, if that is so.
    [[nodiscard]] const std::string& why_not() const { return why_not_; }
    /// Fails like signing::copy_heads().
    Result<void> copy_heads(const BackupReport& report) const;
    /// Verifies the data folder, and audits it and the backup. Fails with `modified_externally` for any difference.
    /// @return a line that says what was checked
    Result<std::string> check(const BackupReport& report, const Progress& progress) const;

private:
    [[nodiscard]] bool can_audit() const;
    Result<std::string> find_difference(const BackupReport& report, const Progress& progress) const;

    std::filesystem::path folder_;
    std::filesystem::path target_;
    std::filesystem::path heads_;  ///< empty if there are none, or if the signer has yet to learn of a restore
    std::optional<signing::Head> newest_;
    std::optional<signing::PublicKey> key_;
    std::string why_not_;
};

}  // namespace anel::command
