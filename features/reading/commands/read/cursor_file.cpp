#include "features/reading/commands/read/cursor_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "common/files/state_lock.hpp"
#include "common/text/lines.hpp"
#include "common/text/small_file.hpp"

namespace anel::command {
namespace {

constexpr auto in_use = "another reader is using it";

tl::unexpected<Error> refuse_cursor_file(const std::filesystem::path& path, std::string_view why) {
    return failure(ErrorCode::bad_configuration, fmt::format("--cursor-file {}: {}", path.string(), why));
}

}  // namespace

Result<CursorFile> CursorFile::open(std::filesystem::path path) {
    constexpr auto no_cursor = "the file contains no cursor; specify a cursor file from an earlier run, or a new file";
    const auto refuse = [&](std::string_view why) { return refuse_cursor_file(path, why); };
    if (!path.has_filename()) return refuse("expected a file name");
    CursorFile file;
    file.path_ = ANEL_TRY(add_target_file(path));
    const AsCaller caller;
    auto fd = open_existing(AT_FDCWD, file.path_, O_RDONLY | O_NONBLOCK | O_NOFOLLOW);
    if (!fd) return refuse(fd.error().message());
    if (!fd->valid()) return file;
    file.locked_ = std::move(*fd);
    const auto own = ANEL_TRY(status_of(file.locked_.get(), path.string()));
    if (!own.is_regular) return refuse(no_cursor);
    if (const auto why = lock_state(file.locked_.get(), path, in_use, WithoutLocks::warn)) return refuse(*why);
    // Check that we locked the current file, because another reader may have replaced it since we opened it.
    if (status_at(AT_FDCWD, path.c_str()).value_or(FileStatus{}).inode != own.inode) return refuse(in_use);
    const auto saved = read_small_file(file.locked_.get(), "it");
    if (!saved) return refuse(saved.error().code == ErrorCode::io_failed ? saved.error().message() : no_cursor);
    std::string_view text = *saved;
    if (text.empty()) return file;
    file.found_ = parse_cursor(take_until('\n', text));
    if (!file.found_ || !text.empty()) return refuse(no_cursor);
    return file;
}

Result<void> CursorFile::save(const Cursor& cursor) {
    const AsCaller caller;
    const auto folder = ANEL_TRY(open_folder_of(path_));
    const auto own_name = path_.filename().string();
    auto file = ANEL_TRY(NewFile::create(folder.get(), {.kind = own_name, .what = name()}));
    ANEL_TRY(file.append({as_bytes(to_text(cursor) + "\n")}));
    // Lock the new file before it becomes visible under its final name. If two processes both try to create the file,
    // publish() succeeds for only one of them.
    static_cast<void>(lock_state(file.fd(), path_, in_use, WithoutLocks::warn));
    if (locked_.valid()) ANEL_TRY(file.replace(own_name));
    else if (!ANEL_TRY(file.publish(own_name))) return refuse_cursor_file(path_, in_use);
    locked_ = file.release();
    return {};
}

}  // namespace anel::command
