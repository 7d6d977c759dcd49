#include "programs/anel/read/cursor_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <format>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/lines.hpp"
#include "common/text/small_file.hpp"

namespace anel::command {
namespace {

constexpr auto in_use = "another reader is using it";

std::unexpected<Error> refuse_cursor_file(const std::filesystem::path& path, std::string_view why) {
    return failure(ErrorCode::bad_configuration, std::format("--cursor-file {}: {}", path.string(), why));
}

}  // namespace

Result<CursorFile> CursorFile::open(std::filesystem::path path) {
    constexpr auto no_cursor = "the file contains no cursor; specify a cursor file from an earlier run, or a new file";
    const auto refuse = [&](std::string_view why) { return refuse_cursor_file(path, why); };
    if (!path.has_filename()) return refuse("expected a file name");
    CursorFile file;
    file.path_ = ANEL_TRY(add_target_file(path));
    const auto name = file.path_.filename().string();
    const auto folder = Folder::open_parent_of(file.path_);
    if (!folder && folder.error().error_number == ENOENT) return file;  // save() reports that
    const auto opened = folder.and_then(
        [&](const Folder& parent) { return parent.open_file(name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW); });
    if (!opened) return refuse(opened.error().message());
    if (!opened->valid()) return file;
    file.locked_ = *opened;
    const auto own = ANEL_TRY(file.locked_.status());
    if (!own.is_regular()) return refuse(no_cursor);
    if (const auto why = lock_state(file.locked_, in_use, WithoutLocks::warn)) return refuse(*why);
    // Check that we locked the current file, because another reader may have replaced it since we opened it.
    if (!folder->find_same(name, own.inode)) return refuse(in_use);
    const auto saved = file.locked_.read_small();
    if (!saved) return refuse(saved.error().code == ErrorCode::io_failed ? saved.error().message() : no_cursor);
    std::string_view text = *saved;
    if (text.empty()) return file;
    file.found_ = parse_cursor(take_until('\n', text));
    if (!file.found_ || !text.empty()) return refuse(no_cursor);
    return file;
}

Result<void> CursorFile::save(const Cursor& cursor) {
    const auto folder = ANEL_TRY(Folder::open_parent_of(path_));
    const auto own_name = path_.filename().string();
    auto file = ANEL_TRY(NewFile::create(folder, {.kind = own_name}));
    ANEL_TRY(file.append({as_bytes(to_text(cursor) + "\n")}));
    // Lock the new file before it becomes visible under its final name. If two processes both try to create the file,
    // publish() succeeds for only one of them.
    static_cast<void>(lock_state(file, in_use, WithoutLocks::warn));
    if (locked_.valid()) ANEL_TRY(file.replace(own_name));
    else if (!ANEL_TRY(file.publish(own_name))) return refuse_cursor_file(path_, in_use);
    locked_ = file.release();
    return {};
}

}  // namespace anel::command
