#include "ring/ledger/output/discarded_text.hpp"

#include <fcntl.h>

#include <cerrno>

#include "common/files/durable_file.hpp"
#include "common/hash/crc32c.hpp"
#include "common/lines.hpp"

namespace anel {
namespace {

/// Returns an invalid descriptor if no text has ever been discarded.
Result<Descriptor> open_discarded(FileSystem& files, const Folders& folders) {
    return open_existing(files, folders.data.get(), discarded_folder, O_RDONLY | O_DIRECTORY);
}

/// Returns the number of the output file that a copy was taken from, or nullopt if this is not the name of a copy.
std::optional<std::uint64_t> source_of_copy(std::string_view name) {
    return name.ends_with(".txt") ? parse_number(take_until('-', name)) : std::nullopt;
}

}  // namespace

Result<std::optional<std::filesystem::path>> save_discarded_text(FileSystem& files, const Folders& folders,
                                                                 const OutputReader& output, const ByteRange& range,
                                                                 const std::function<Result<void>()>& confirm) {
    if (ANEL_TRY(output.is_blank(range))) return std::nullopt;
    const auto folder = ANEL_TRY(make_folder(files, folders, folders.data.get(), discarded_folder));
    const auto original = ANEL_TRY(open_existing(files, folders.data.get(), output_name, O_RDONLY));
    auto copy = ANEL_TRY(NewFile::create_like(original.get(), files, folder.get(),
                                              {.kind = "discarded", .what = "a copy of discarded text"}));
    std::uint32_t crc = 0;
    ANEL_TRY(output.scan(range, [&](BytesView chunk) {
        crc = crc32c(chunk, crc);
        return copy.append({chunk});
    }));
    if (confirm) ANEL_TRY(confirm());
    const auto& file = output.manifest().with_offset(range.begin);
    const auto name = fmt::format("{:06d}-{}-{:08x}.txt", file.number, range.begin - file.base, crc);
    ANEL_TRY(copy.publish(name));
    return folders.path / discarded_folder / name;
}

Result<std::vector<std::string>> list_discarded_text(FileSystem& files, const Folders& folders) {
    const auto folder = ANEL_TRY(open_discarded(files, folders));
    auto names = folder.valid() ? ANEL_TRY(list_names(folder.get(), discarded_folder)) : std::vector<std::string>{};
    std::erase_if(names, [](const std::string& name) { return !source_of_copy(name); });
    return names;
}

Result<void> remove_discarded_text(FileSystem& files, const Folders& folders, std::uint64_t number) {
    auto names = ANEL_TRY(list_discarded_text(files, folders));
    std::erase_if(names, [&](const std::string& name) { return source_of_copy(name) > number; });
    if (names.empty()) return {};
    const auto folder = ANEL_TRY(open_discarded(files, folders));
    for (const auto& name : names) {
        if (files.unlink(folder.get(), name.c_str()) == 0 || errno == ENOENT) continue;
        return io_failure(fmt::format("remove {}/{}", discarded_folder, name), errno);
    }
    return fsync_folder(files, folder.get(), discarded_folder);
}

}  // namespace anel
