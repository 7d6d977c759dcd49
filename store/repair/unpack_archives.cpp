#include "store/repair/unpack_archives.hpp"

#include <fcntl.h>

#include <algorithm>
#include <cerrno>

#include "common/files/io/durable_file.hpp"
#include "ring/ledger/output/discarded_text.hpp"
#include "store/search/word_index.hpp"

namespace anel {
namespace {

/// Calls `take` with the text and file offset of each frame. Returns whether every frame was readable.
Result<bool> for_each_frame(const OutputReader& output, const ByteRange& text, const auto& take) {
    bool is_whole = true;
    Bytes part;
    for (std::uint64_t at = text.begin; at < text.end; at += part.size()) {
        part.assign(std::min<std::uint64_t>(archive_frame_bytes, text.end - at), std::byte{' '});
        part.back() = std::byte{'\n'};
        if (ANEL_TRY(output.read(part, at)) < part.size()) is_whole = false;
        ANEL_TRY(take(part, at - text.begin));
    }
    return is_whole;
}

}  // namespace

Result<void> unpack_archives(const Folders& folders, OutputReader& output, const VerifyReport& found, RepairMode mode,
                             std::vector<std::string>& put_aside) {
    using enum FindingKind;
    const auto& data = folders.data;
    for (const auto& file : output.manifest()) {
        const ByteRange text{file.base, output.end_of(file.number)};
        const auto has = [&](FindingKind kind) {
            return std::ranges::any_of(found.findings,
                                       [&](const auto& one) { return one.kind == kind && one.file == file.number; });
        };
        const bool is_written = has(file_extra) || has(differs);
        const bool is_in_doubt = mode == RepairMode::adopt && (has(lost) || has(changed) || has(unchecked));
        if (!(is_written || is_in_doubt) || !(has(file_extra) || output.archive_of(file))) continue;
        const auto only_read = [](BytesView, std::uint64_t) { return Result<void>{}; };
        if (!is_written && ANEL_TRY(for_each_frame(output, text, only_read))) continue;

        const auto name = rotated_name(file.number);
        const auto old_name = output.name_of(file);
        const auto old = ANEL_TRY(data.open_file(old_name));
        auto plain = ANEL_TRY(NewFile::create_like(old, data, {.kind = "repair", .name = name}));
        const auto write_part = [&](BytesView part, std::uint64_t at) {
            return plain.write({part}, at, "repair.write");
        };
        ANEL_TRY(for_each_frame(output, text, write_part));
        put_aside.push_back(ANEL_TRY(set_aside(folders, old_name)));
        // Overwriting is safe. If a complete plain file existed, we would not be reading the archive.
        ANEL_TRY(plain.replace(name));
        if (old_name != name) ANEL_TRY(data.remove(old_name));
        ANEL_TRY(remove_word_index(folders, file.number));
        ANEL_TRY(data.sync());
        output.forget_rotated();
    }
    return {};
}

}  // namespace anel
