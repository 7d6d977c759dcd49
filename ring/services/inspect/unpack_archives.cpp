#include "ring/services/inspect/unpack_archives.hpp"

#include <algorithm>
#include <cerrno>

#include "common/files/durable_file.hpp"
#include "ring/services/reading/word_index.hpp"

namespace anel {
namespace {

bool overlaps_any(const ByteRange& text, const std::vector<ByteRange>& ranges) {
    return std::ranges::any_of(ranges, [&](const auto& one) { return one.begin < text.end && text.begin < one.end; });
}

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

Result<std::vector<std::string>> unpack_archives(FileSystem& files, const Folders& folders, OutputReader& output,
                                                 const std::vector<ByteRange>& to_write,
                                                 const std::vector<ByteRange>& in_doubt) {
    const int data = folders.data.get();
    std::vector<std::string> put_aside;
    for (const auto& file : output.manifest()) {
        const ByteRange text{file.base, output.end_of(file.number)};
        const bool is_written = overlaps_any(text, to_write);
        if (!(is_written || overlaps_any(text, in_doubt)) || !output.archive_of(file)) continue;
        const auto only_read = [](BytesView, std::uint64_t) { return Result<void>{}; };
        if (!is_written && ANEL_TRY(for_each_frame(output, text, only_read))) continue;

        const auto name = rotated_name(file.number);
        auto plain =
            ANEL_TRY(NewFile::create_like(*output.archive_of(file), files, data, {.kind = "repair", .what = name}));
        const auto write_part = [&](BytesView part, std::uint64_t at) {
            return write_all(files, plain.fd(), {part}, at, "repair.write", name);
        };
        ANEL_TRY(for_each_frame(output, text, write_part));
        // Overwriting is safe. If a complete plain file existed, we would not be reading the archive.
        ANEL_TRY(plain.replace(name));
        put_aside.push_back(archive_name(file.number) + ".damaged");
        if (files.rename(data, archive_name(file.number).c_str(), put_aside.back().c_str()) != 0) {
            return io_failure("rename " + archive_name(file.number), errno);
        }
        ANEL_TRY(remove_word_index(files, folders, file.number));
        ANEL_TRY(fsync_folder(files, data, "the data folder"));
        output.forget_rotated();
    }
    return put_aside;
}

}  // namespace anel
