#include "ring/ledger/last_backup.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "common/lines.hpp"
#include "ring/os/durable_file.hpp"

namespace anel {
namespace {

constexpr const char* file_name = "last-backup";

}  // namespace

Result<void> write_last_backup(FileSystem& files, const Folders& folders, std::chrono::sys_seconds time) {
    auto file = ANEL_TRY(NewFile::create(files, folders.anel.get(), {.kind = file_name, .what = ".anel/last-backup"}));
    ANEL_TRY(file.append({as_bytes(fmt::format("{}\n", time.time_since_epoch().count()))}));
    return file.replace(file_name);
}

std::optional<std::chrono::sys_seconds> read_last_backup(FileSystem& files, const Folders& folders) {
    const auto file = open_existing(files, folders.anel.get(), file_name, O_RDONLY | O_NONBLOCK);
    if (!file || !file->valid()) return std::nullopt;
    Bytes line(18);  // read at most 18 digits, so that the value fits in an int64
    line.resize(read_at(file->get(), line, 0, file_name).value_or(0));
    auto text = as_text(line);
    const auto seconds = parse_number(take_until('\n', text));
    if (!seconds) return std::nullopt;
    return std::chrono::sys_seconds{std::chrono::seconds{*seconds}};
}

std::optional<std::chrono::seconds> age_of_last_backup(FileSystem& files, const Folders& folders,
                                                       std::chrono::sys_seconds now) {
    const auto time = read_last_backup(files, folders);
    return time ? std::optional{std::max(now - *time, std::chrono::seconds{0})} : std::nullopt;
}

}  // namespace anel
