#include "store/export/export_folder.hpp"

#include <unistd.h>

#include <format>
#include <utility>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel {
Result<ExportFolder> ExportFolder::open(const std::filesystem::path& path, RowFormat format) {
    ANEL_TRY(add_target_folder(path));
    const auto refuse = [&](const std::string& why) {
        return failure(ErrorCode::bad_configuration, std::format("{}: {}", path.string(), why));
    };
    const auto folder = Folder::create(path);
    if (!folder) return refuse(reason_of(folder.error()));
    if (const auto why = lock_state(*folder, "another anel export is using this folder", WithoutLocks::warn))
        return refuse(*why);
    return ExportFolder{*folder, format};
}

std::string ExportFolder::name_of(std::uint64_t file) const {
    return std::filesystem::path{rotated_name(file)}.replace_extension(format_ == RowFormat::csv ? ".csv" : ".jsonl");
}

bool ExportFolder::has(std::uint64_t file) const { return folder_.find(name_of(file)).has_value(); }

Result<std::uint64_t> ExportFolder::newest() const {
    std::uint64_t newest = 0;
    for (const auto& name : ANEL_TRY(folder_.names())) {
        const auto file = rotated_number(std::filesystem::path{name}.replace_extension(".txt").native());
        if (file && name_of(*file) == name) newest = std::max(newest, *file);
    }
    return newest;
}

Result<bool> ExportFolder::has_line(std::uint64_t file, std::string_view begin) const {
    constexpr std::uint64_t step = 1024 * 1024;
    const auto rows = ANEL_TRY(folder_.open_file(name_of(file)));
    const auto wanted = std::format("\n{}", begin);
    Bytes part(step + wanted.size());
    // Search backward, because callers look for the last line.
    for (std::uint64_t at = ANEL_TRY(rows.status()).bytes; at > 0;) {
        at -= std::min(at, step);
        const auto text = as_text(part).substr(0, ANEL_TRY(rows.read(part, at)));
        if (text.find(wanted) != text.npos || (at == 0 && text.starts_with(begin))) return true;
    }
    return false;
}

ReadResult<void> ExportFolder::add(std::uint64_t file, const RowMaker& rows) const {
    auto made = ANEL_TRY(
        NewFile::create(folder_, {.kind = "export", .name = name_of(file), .sweeps = !std::exchange(is_swept_, true)}));
    ANEL_TRY(rows([&](std::string_view text) { return made.append({as_bytes(text)}); }));
    ANEL_TRY(made.replace(name_of(file)));
    return {};
}

}  // namespace anel
