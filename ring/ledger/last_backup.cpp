#include "ring/ledger/last_backup.hpp"

#include <fcntl.h>
#include <format>
#include <sstream>

#include "common/files/io/durable_file.hpp"
#include "common/text/lines.hpp"

namespace anel {

Result<void> write_backup_time(const Folder& folder, const char* name, std::chrono::sys_seconds time,
                               const std::optional<IndexEntry>& last) {
    auto file = ANEL_TRY(NewFile::create(folder, {.kind = name}));
    ANEL_TRY(file.append({as_bytes(std::format("{}\n", time.time_since_epoch().count()))}));
    if (last) {
        ANEL_TRY(
            file.append({as_bytes(std::format("{} {} {} {} {} {} {} {} {} {}\n", last->round.value, last->first.value,
                                              last->wall_us, last->output_offset, last->hash, last->rising_from.value,
                                              last->count, last->text_bytes, last->text_crc, crc_of_entry(*last)))}));
    }
    return file.replace(name);
}

std::optional<IndexEntry> read_backup_end(const Folders& folders) {
    const auto file = folders.anel.open_file(last_backup_file, O_RDONLY | O_NONBLOCK);
    if (!file || !file->valid()) return std::nullopt;
    Bytes text(256);
    text.resize(file->read(text, 0).value_or(0));
    std::istringstream fields{std::string{as_text(text)}};
    std::string time;
    IndexEntry last;
    fields >> time >> last.round.value >> last.first.value >> last.wall_us >> last.output_offset >> last.hash >>
        last.rising_from.value >> last.count >> last.text_bytes >> last.text_crc >> last.crc;
    return fields && last.crc == crc_of_entry(last) ? std::optional{last} : std::nullopt;
}

std::optional<std::chrono::sys_seconds> read_backup_time(const Folder& folder, const char* name) {
    const auto file = folder.open_file(name, O_RDONLY | O_NONBLOCK);
    if (!file || !file->valid()) return std::nullopt;
    Bytes line(18);  // read at most 18 digits, so that the value fits in an int64
    line.resize(file->read(line, 0).value_or(0));
    auto text = as_text(line);
    const auto seconds = parse_number(take_until('\n', text));
    if (!seconds) return std::nullopt;
    return std::chrono::sys_seconds{std::chrono::seconds{*seconds}};
}

std::optional<std::chrono::seconds> age_of_backup(const Folder& folder, const char* name,
                                                  std::chrono::sys_seconds now) {
    const auto time = read_backup_time(folder, name);
    return time ? std::optional{std::chrono::abs(now - *time)} : std::nullopt;
}

}  // namespace anel
