#include "client/command/read/cursor_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>

#include <array>
#include <cerrno>

#include "common/lines.hpp"
#include "ring/ledger/disk/files.hpp"

namespace anel::command {

Result<std::optional<Cursor>> read_cursor_file(const std::filesystem::path& path) {
    const auto refuse = [&](std::string_view why) {
        return failure(ErrorCode::bad_configuration, fmt::format("--cursor-file {}: {}", path.string(), why));
    };
    FileSystem files;
    const auto fd = open_existing(files, AT_FDCWD, path, O_RDONLY);
    if (!fd) return refuse(fd.error().text);
    if (!fd->valid()) return std::nullopt;
    std::array<std::byte, 128> bytes{};
    const auto got = read_at(fd->get(), bytes, 0, "it");
    if (!got) return refuse(got.error().text);
    if (*got == 0) return std::nullopt;
    auto text = as_text(bytes).substr(0, *got);
    const auto cursor = parse_cursor(take_until('\n', text));
    if (!cursor || !text.empty()) return refuse("it has no cursor; name the file of an earlier run, or a new one");
    return cursor;
}

Result<void> write_cursor_file(const std::filesystem::path& path, const Cursor& cursor) {
    FileSystem files;
    const auto part = path.string() + ".part";
    const Descriptor fd{::open(part.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666)};
    if (!fd.valid()) return io_failure("write " + part, errno);
    ANEL_TRY(write_all(files, fd.get(), {as_bytes(to_text(cursor) + "\n")}, 0, "cursor.write", part));
    if (::fsync(fd.get()) != 0 || ::rename(part.c_str(), path.c_str()) != 0) {
        return io_failure("replace " + path.string(), errno);
    }
    // Without this, a power cut could take the very first file, and the next run would begin at another place.
    const Descriptor folder{::open(("." / path).parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    return folder.valid() ? fsync_folder(files, folder.get(), "the folder of " + path.string()) : Result<void>{};
}

}  // namespace anel::command
