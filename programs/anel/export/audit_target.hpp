// The folder that receives an excerpt or a report.
#pragma once

#include <algorithm>
#include <filesystem>
#include <format>

#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "programs/anel/verify/verify.hpp"
#include "ring/ledger/output/output_file.hpp"
#include "store/backup/claim.hpp"
#include "store/export/export_folder.hpp"
#include "store/signing/heads_folder.hpp"

namespace anel::command {

/// Whether the folder has an excerpt or a report. Those go to an auditor, so no other rows may be added to them.
inline bool is_audit_target(const std::filesystem::path& target) {
    const auto has = [&](const char* name) { return find_file(target / name).has_value(); };
    if (has(report_rows_name) && has(report_proofs_name)) return true;
    if (!has(signing::heads_folder_name) || has(ledger_folder) || has(output_name)) return false;
    const auto names = Folder::open_as_caller(target).and_then(&Folder::names).value_or(std::vector<std::string>{});
    return std::ranges::any_of(names, [](const std::string& name) { return rotated_number(name).has_value(); });
}

/// Fails with `bad_configuration` unless the folder is new or empty. Also fails like add_target_folder().
inline Result<DataFolder> make_audit_target(const std::filesystem::path& target) {
    ANEL_TRY(add_target_folder(target));
    if (const auto created = Folder::create(target); !created)
        return failure(ErrorCode::bad_configuration,
                       std::format("{}: {}", target.string(), reason_of(created.error())));
    auto folders = ANEL_TRY(DataFolder::open(target, Intent::enter));
    // A killed export leaves hidden files, which the next one deletes. A record says nothing without its rows.
    const auto is_no_content = [](const std::string& name) {
        return is_placeholder(name) || is_hidden_name(name) || name == export_record_name;
    };
    if (std::ranges::all_of(ANEL_TRY(folders.data.names()), is_no_content)) {
        ANEL_TRY(folders.data.remove(export_record_name));
        return folders;
    }
    return failure(ErrorCode::bad_configuration,
                   std::format("{} is not empty; specify a new or empty folder", target.string()));
}

}  // namespace anel::command
