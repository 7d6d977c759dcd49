#include "store/retention/backup_failures.hpp"

#include <fcntl.h>

#include <algorithm>
#include <format>

#include "common/files/io/durable_file.hpp"
#include "common/hash/crc32c.hpp"
#include "common/text/escape.hpp"
#include "store/read/reader_names.hpp"

namespace anel {
namespace {

constexpr const char* failures_folder = "backup-failures";
constexpr const char* failures_path = ".anel/backup-failures";
constexpr std::size_t failure_bytes_max = 4096;

Result<std::vector<std::string>> names_of_failures(const Folders& folders) {
    const auto folder = ANEL_TRY(folders.anel.open_folder(failures_folder));
    auto names = folder.valid() ? ANEL_TRY(folder.names()) : std::vector<std::string>{};
    std::erase_if(names, [](const std::string& name) { return name.starts_with('.'); });
    std::ranges::sort(names);
    return names;
}

std::string path_in_ledger(const std::string& name) { return std::format("{}/{}", failures_folder, name); }

bool is_hold_of(const ReaderName& reader, const std::string& name) {
    return reader.is_hold() && reader.name.starts_with(name);
}

}  // namespace

std::string name_for_target(std::string_view target) { return std::format("backup-{:08x}", crc32c(as_bytes(target))); }

Result<void> record_backup_failure(const Folders& folders, std::string_view target, bool is_listed,
                                   std::string_view cause) {
    const auto readers = ANEL_TRY(list_readers(folders));
    if (!is_listed && !std::ranges::contains(readers, target, &ReaderName::backup)) return {};
    const auto folder = ANEL_TRY(make_folder(folders, folders.anel, failures_folder));
    auto file = ANEL_TRY(NewFile::create(folder, {.kind = "failure"}));
    ANEL_TRY(file.append({as_bytes(std::format("the last update of the backup in {} failed: {}", target, cause))}));
    return file.replace(name_for_target(target));
}

Result<void> clear_backup_failures(const Folders& folders, std::string_view updated) {
    const auto readers = ANEL_TRY(list_readers(folders));
    const auto names = ANEL_TRY(names_of_failures(folders));
    for (const auto& name : names) {
        const bool has_hold = std::ranges::any_of(readers, [&](const auto& one) { return is_hold_of(one, name); });
        if (!has_hold || name == name_for_target(updated)) ANEL_TRY(folders.anel.remove(path_in_ledger(name)));
    }
    return {};
}

Result<void> copy_backup_failures(const Folders& from, const Folders& to) {
    for (const auto& name : ANEL_TRY(names_of_failures(from))) {
        const auto file = ANEL_TRY(from.anel.open_file(path_in_ledger(name), O_RDONLY | O_NONBLOCK));
        if (!file.valid()) continue;
        const auto folder = ANEL_TRY(make_folder(to, to.anel, failures_folder));
        const auto text = ANEL_TRY(file.read_start(failure_bytes_max));
        ANEL_TRY(replace_file(folder, name, text, "failure"));
    }
    return {};
}

Result<std::vector<std::string>> list_backup_failures(const Folders& folders) {
    std::vector<std::string> warnings;
    const auto names = ANEL_TRY(names_of_failures(folders));
    const auto readers = names.empty() ? std::vector<ReaderName>{} : ANEL_TRY(list_readers(folders));
    for (const auto& name : names) {
        const auto file = ANEL_TRY(folders.anel.open_file(path_in_ledger(name), O_RDONLY | O_NONBLOCK));
        if (!file.valid()) continue;
        Bytes text(failure_bytes_max);
        text.resize(ANEL_TRY(file.read(text, 0)));
        const auto hold = std::ranges::find_if(readers, [&](const auto& one) { return is_hold_of(one, name); });
        const auto command = hold != readers.end()
                                 ? std::format("anel reader remove {} {}", hold->name, folders.path.string())
                                 : std::format("rm {}", (folders.path / failures_path / name).string());
        auto& warning = warnings.emplace_back();
        append_escaped(warning, as_text(text));
        warning += ". If you have given that backup up, run " + command;
    }
    return warnings;
}

}  // namespace anel
