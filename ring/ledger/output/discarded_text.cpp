#include "ring/ledger/output/discarded_text.hpp"

#include <fcntl.h>

#include <algorithm>
#include <format>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"
#include "common/hash/crc32c.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

/// The folder is missing if no text has ever been discarded.
Result<Folder> open_discarded(const Folders& folders) { return folders.data.open_folder(discarded_folder); }

/// Returns the number of the output file that a copy was taken from, or nullopt if this is not the name of a copy.
std::optional<std::uint64_t> source_of_copy(std::string_view name) {
    return name.ends_with(".txt") || name.ends_with(".txt.zst") ? parse_number(take_until('-', name)) : std::nullopt;
}

/// Returns the name of the copy, which is `prefix` and the checksum.
Result<std::string> save_copy(const Folders& folders, const File& original, const ReadAt& read, const ByteRange& range,
                              const std::string& prefix, const std::function<Result<void>()>& confirm = {}) {
    const auto folder = ANEL_TRY(make_folder(folders, folders.data, discarded_folder));
    auto copy = ANEL_TRY(NewFile::create_like(original, folder, {.kind = "discarded"}));
    std::uint32_t crc = 0;
    ANEL_TRY(for_each_chunk(read, range, [&](BytesView chunk, std::uint64_t) {
        crc = crc32c(chunk, crc);
        return copy.append({chunk});
    }));
    if (confirm) ANEL_TRY(confirm());
    auto name = std::format("{}{:08x}.txt", prefix, crc);
    ANEL_TRY(copy.publish(name));
    return name;
}

}  // namespace

std::string copy_name_prefix(std::uint64_t number, std::uint64_t offset) {
    return std::format("{:06d}-{}-", number, offset);
}

Result<std::optional<std::filesystem::path>> save_discarded_text(const Folders& folders, const OutputReader& output,
                                                                 const ByteRange& range,
                                                                 const std::function<Result<void>()>& confirm) {
    if (ANEL_TRY(output.is_blank(range))) return std::nullopt;
    const auto original = ANEL_TRY(folders.data.open_file(output_name));
    const auto& file = output.manifest().with_offset(range.begin);
    const auto prefix = copy_name_prefix(file.number, range.begin - file.base);
    const auto name = ANEL_TRY(save_copy(folders, original, output.text(), range, prefix, confirm));
    return folders.path / discarded_folder / name;
}

Result<std::string> save_appended_text(const Folders& folders, const File& rotated, std::uint64_t number,
                                       const ByteRange& range) {
    const auto prefix =
        std::format("{}{}-", copy_name_prefix(number, range.begin), ANEL_TRY(rotated.times()).modified_ns);
    return save_copy(folders, rotated, rotated.reader(), range, prefix);
}

Result<std::string> set_aside(const Folders& folders, const std::string& name) {
    const auto folder = ANEL_TRY(make_folder(folders, folders.data, discarded_folder));
    const auto file = ANEL_TRY(folders.data.open_file(name));
    const auto copy = std::format("{:06d}-{:08x}{}", rotated_number(name).value_or(0), env().random() >> 32U,
                                  name.substr(name.find(".txt")));
    ANEL_TRY(folder.link(file, copy).value_or(false) ? folder.sync() : copy_whole(file, folder, copy));
    return std::format("{}/{}", discarded_folder, copy);
}

Result<void> clear_old_ledgers(const Folders& folders, std::uint64_t number) {
    const auto open_folder = [&](const Folder& parent, const std::string& name) {
        return parent.open_folder(name, O_NOFOLLOW).value_or(Folder{});
    };
    const auto is_due = [&](std::string_view name) {
        return name.starts_with(last_file_prefix) &&
               parse_number(name.substr(last_file_prefix.size())).value_or(UINT64_MAX) <= number;
    };
    const auto ledgers = ANEL_TRY(folders.data.names());
    for (const auto& ledger : ledgers) {
        const auto old = ledger.starts_with(old_ledger_prefix) ? open_folder(folders.data, ledger) : Folder{};
        if (!old.valid() || std::ranges::none_of(ANEL_TRY(old.names()), is_due)) continue;
        for (const auto* part : {"journal", "spare", "tail", "index", "words2"}) {
            const auto folder = open_folder(old, part);
            const auto names = folder.valid() ? ANEL_TRY(folder.names()) : std::vector<std::string>{};
            for (const auto& name : names) {
                ANEL_TRY(folder.remove(name));
            }
        }
    }
    return {};
}

Result<std::vector<std::string>> list_discarded_text(const Folders& folders) {
    const auto folder = ANEL_TRY(open_discarded(folders));
    auto names = ANEL_TRY(folder.names());
    std::erase_if(names, [](const std::string& name) { return !source_of_copy(name); });
    return names;
}

Result<void> remove_discarded_text(const Folders& folders, std::uint64_t number) {
    auto names = ANEL_TRY(list_discarded_text(folders));
    std::erase_if(names, [&](const std::string& name) { return source_of_copy(name) > number; });
    if (names.empty()) return {};
    const auto folder = ANEL_TRY(open_discarded(folders));
    for (const auto& name : names) ANEL_TRY(folder.remove(name));
    return folder.sync();
}

}  // namespace anel
