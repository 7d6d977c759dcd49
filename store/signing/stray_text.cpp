#include "store/signing/stray_text.hpp"

#include <fcntl.h>
#include <fnmatch.h>

#include <algorithm>
#include <format>
#include <optional>

#include "common/files/data_folder/errors.hpp"

namespace anel::signing {
namespace {

/// Whether the file `name` contains exactly the text that Anel's readers return for `file`.
Result<bool> has_text_of(const Folder& data, const std::string& name, const OutputReader& output,
                         const OutputFile& file) {
    constexpr std::uint64_t read_chunk_bytes = 1024 * 1024;
    const auto status = data.find(name);
    if (!status || !status->is_regular()) return false;
    const auto copy = ANEL_TRY(data.open_file(name));
    if (!copy.valid()) return false;
    const std::uint64_t output_end = ANEL_TRY(output.size());
    const std::uint64_t bytes = std::min(output.end_of(file.number), output_end) - file.base;
    std::optional<ArchiveReader> archive;
    if (name == archive_name(file.number)) archive = ANEL_TRY(ArchiveReader::open(copy, bytes));
    Bytes own;
    Bytes given;
    for (std::uint64_t at = 0; at < bytes; at += own.size()) {
        own.resize(std::min(read_chunk_bytes, bytes - at));
        given.resize(own.size());
        const auto got = ANEL_TRY(archive ? archive->read(copy, own, at) : copy.read(own, at));
        const auto wanted = ANEL_TRY(output.read(given, file.base + at));
        if (wanted < own.size() && name == output.name_of(file)) return true;  // verify_ledger() reports the damage
        if (got < own.size() || wanted < own.size() || as_text(own) != as_text(given)) return false;
    }
    if (archive) return archive->is_complete(copy);
    return status->bytes == bytes;
}

Result<void> check_named_file(const Folder& data, const std::string& name, const OutputReader& output) {
    const auto number = rotated_number(name).value_or(0);
    const bool is_plain = name == rotated_name(number);
    if (number == 0 || number > output.newest().number || (!is_plain && name != archive_name(number))) {
        return modified_externally(std::format("{} is named like an output file, but is not part of the output", name));
    }
    if (ANEL_TRY(output.is_expired(number))) return {};  // verify_ledger() reports the file as unchecked
    const auto& file = output.manifest().file(number);
    // A plain file needs no comparison if it is the file that readers use. Archives are always checked, because they
    // can contain data that readers skip.
    if (is_plain && name == output.name_of(file)) return {};
    if (ANEL_TRY(has_text_of(data, name, output, file))) return {};
    return modified_externally(std::format("{} differs from the other copy of this file, which Anel uses", name),
                               "if zstd is still processing it, try again");
}

}  // namespace

ReadResult<std::vector<std::string>> find_stray_text(const std::filesystem::path& folder, FolderReader& reader) {
    const auto folders = ANEL_TRY(open_folder_to_read(folder));
    const auto& data = folders.data;
    auto names = ANEL_TRY(data.names());
    std::ranges::sort(names);
    // Refresh the reader after listing the folder, so that its manifest includes every rotated file in the listing.
    ANEL_TRY(reader.refresh());
    if (!std::ranges::is_sorted(reader.manifest(), {}, &OutputFile::base)) {
        return read_failure(ReadFault::damaged, ".anel/manifest is out of order, so readers skip a file");
    }
    std::vector<std::string> lines;
    for (const auto& name : names) {
        if (::fnmatch("output.[0-9]*.txt?(.zst)", name.c_str(), FNM_EXTMATCH) != 0) continue;
        const auto checked = check_named_file(data, name, reader.output());
        // The file may have been removed or compressed meanwhile.
        if (!checked && data.find(name)) lines.push_back(checked.error().message());
    }
    return lines;
}

}  // namespace anel::signing
