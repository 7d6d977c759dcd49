#include "programs/anel/backup/audit.hpp"

#include <chrono>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/verify/verify.hpp"
#include "ring/ledger/last_backup.hpp"
#include "ring/ledger/marker.hpp"
#include "store/signing/heads_audit.hpp"
#include "store/signing/restored.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel::command {
namespace {

Result<Folder> top_of(const std::filesystem::path& target) {
    ANEL_TRY(add_target_folder(target));
    return Folder::open(target);
}

}  // namespace

BackupAudit::BackupAudit(std::filesystem::path folder, std::filesystem::path target, const std::string& heads)
    : folder_{std::move(folder)}, target_{std::move(target)} {
    const auto found = require_heads(folder_, heads);
    const auto key = find_public_key(folder_);
    const bool has_signer = callers_file_status(signer_files_of(folder_).heads) ||
                            callers_file_status(target_ / signing::heads_folder_name);
    if (!found && has_signer) why_not_ = "no new heads are copied or audited: " + found.error().message();
    else if (found && !key) why_not_ = "not audited: " + key.error().cause;
    heads_ = found.value_or("");
    key_ = key.value_or(FoundKey{}).key;
    const auto opened = DataFolder::open(folder_, Intent::inspect);
    const auto ledger = opened && opened->anel.valid() ? LedgerFile::id_at(opened->anel) : std::nullopt;
    if (heads_.empty() || !ledger || signing::awaits_signer(heads_, *ledger) ||
        !callers_file_status(heads_ / signing::newest_head_name)) {
        heads_.clear();
    } else if (auto head = signing::read_head(heads_ / signing::newest_head_name, nullptr);
               head && are_related(head->origin.ledger, *ledger)) {
        newest_ = std::move(*head);
    }
}

bool BackupAudit::is_behind_signer(const BackupReport& report) const {
    return newest_ && newest_->last() > report.last_sequence && !report.is_of_replica;
}

bool BackupAudit::can_audit() const {
    return key_ &&
           (!heads_.empty() || callers_file_status(target_ / signing::heads_folder_name / signing::newest_head_name));
}

bool BackupAudit::is_due() const {
    const auto top = top_of(target_);
    const auto age =
        top ? age_of_backup(*top, can_audit() ? last_audit_name : last_check_name, seconds_now()) : std::nullopt;
    return !age || *age >= std::chrono::weeks{1};
}

Result<void> BackupAudit::copy_heads(const BackupReport& report) const {
    if (!newest_ || (report.is_of_replica && newest_->last() > report.last_sequence)) return {};
    return signing::copy_heads(heads_, *newest_, target_, report.last_sequence);
}

Result<std::string> BackupAudit::find_difference(const BackupReport& report, const Progress& progress) const {
    const auto in = [](const std::filesystem::path& folder, const std::string& difference) {
        return std::format("in {}, {}", folder.string(), difference);
    };
    // A new backup has just read all of the data folder.
    if (report.updated_from) {
        if (const auto difference = ANEL_TRY(verify_with_settings(folder_, VerifyScope::checksums)).difference)
            return in(folder_, *difference);
    }
    if (!can_audit()) return "";
    const auto own = target_ / signing::heads_folder_name;
    for (const auto& [folder, heads] : {std::pair{folder_, heads_.empty() ? own : heads_}, {target_, own}}) {
        if (!callers_file_status(heads)) continue;  // a replica may be behind the signer
        if (const auto difference = ANEL_TRY(signing::audit_heads(folder, heads, *key_, progress)).difference())
            return in(folder, *difference);
    }
    return "";
}

Result<std::string> BackupAudit::check(const BackupReport& report, const Progress& progress) const {
    const auto top = ANEL_TRY(top_of(target_));
    for (const auto* name : {last_check_name, last_audit_name}) ANEL_TRY(Marker(top, name).remove());
    const auto found = find_difference(report, progress);
    if (!found || !found->empty()) {
        return modified_externally(
            std::format("the new messages are backed up, but the {} has failed: {}",
                        can_audit() ? "audit" : "full check", found ? *found : found.error().message()),
            "anel verify shows the details; each update checks again");
    }
    ANEL_TRY(write_backup_time(top, last_check_name, seconds_now()));
    if (!can_audit()) return "";
    ANEL_TRY(write_backup_time(top, last_audit_name, seconds_now()));
    if (const auto folder = DataFolder::open(folder_, Intent::commit))
        static_cast<void>(write_backup_time(folder->anel, last_audit_file, seconds_now()));
    const auto head = signing::read_head(target_ / signing::heads_folder_name / signing::newest_head_name, nullptr);
    return std::format("audited: the data folder and the backup are as signed, up to sequence {}",
                       head ? head->last().value : 0);
}

}  // namespace anel::command
