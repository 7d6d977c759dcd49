// The folder that receives an excerpt or a report.
#pragma once

#include <algorithm>
#include <filesystem>
#include <format>

#include "common/files/data_folder/folders.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "store/backup/claim.hpp"

namespace anel::command {

/// Fails with `bad_configuration` unless the folder is new or empty. Also fails like add_target_folder().
inline Result<Folders> make_audit_target(const std::filesystem::path& target) {
    ANEL_TRY(add_target_folder(target));
    if (const auto created = Folder::create(target); !created)
        return failure(ErrorCode::bad_configuration,
                       std::format("{}: {}", target.string(), reason_of(created.error())));
    auto folders = ANEL_TRY(open_folder_to_read(target));
    // A killed export leaves hidden files, which the next one deletes.
    const auto is_no_content = [](const std::string& name) { return is_placeholder(name) || is_hidden_name(name); };
    if (std::ranges::all_of(ANEL_TRY(folders.data.names()), is_no_content)) return folders;
    return failure(ErrorCode::bad_configuration,
                   std::format("{} is not empty; specify a new or empty folder", target.string()));
}

}  // namespace anel::command
