#include "store/signing/heads_folder.hpp"

#include <unistd.h>

#include <algorithm>
#include <format>
#include <set>

#include "common/files/io/folder.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/lines.hpp"

namespace anel::signing {
namespace {

std::unexpected<Error> bad_file(const std::filesystem::path& path, std::string_view why) {
    return failure(ErrorCode::bad_configuration, std::format("{}: {}", path.string(), why));
}

Result<void> add_heads(const Folder& folder, const std::filesystem::path& path,
                       std::vector<std::filesystem::path>& paths) {
    const auto names = ANEL_TRY(folder.names());
    for (const auto& name : names) {
        if (name.starts_with('.') || name == "lost+found") continue;
        // Reading the file will report any error.
        if (folder.find(name, AT_SYMLINK_NOFOLLOW).value_or(FileStatus{}).is_folder()) {
            const auto inner = ANEL_TRY(folder.open_folder(name, O_NOFOLLOW));
            ANEL_TRY(add_heads(inner, path / name, paths));
        } else if (name != signer_state_name && !name.ends_with(frontier_extension) &&
                   !name.ends_with(proof_extension) && !name.ends_with(restore_extension)) {
            paths.push_back(path / name);
        }
    }
    return {};
}

}  // namespace

Result<std::string> read_whole(const std::filesystem::path& path, std::size_t bytes_max) {
    // /dev/stdin cannot be opened if it is a socket, or a pipe that another user created.
    auto text = path == "-" ? read_small_file(STDIN_FILENO, "-", bytes_max) : read_callers_file(path, bytes_max);
    if (!text) text.error().code = ErrorCode::bad_configuration;
    return text;
}

Result<std::string> read_plain(const std::filesystem::path& path) {
    const auto status = callers_file_status(path);
    if (!status || !status->is_regular())
        return bad_file(path, status ? "not a regular file" : reason_of(status.error()));
    return read_whole(path);
}

Result<std::vector<std::filesystem::path>> list_heads(const std::filesystem::path& folder) {
    if (callers_file_status(folder).value_or(FileStatus{}).is_regular())
        return std::vector<std::filesystem::path>{folder};
    std::vector<std::filesystem::path> paths;
    const auto listed =
        Folder::open_as_caller(folder).and_then([&](const Folder& top) { return add_heads(top, folder, paths); });
    if (!listed) return bad_file(folder, reason_of(listed.error()));
    std::ranges::sort(paths);
    return paths;
}

std::optional<Sequence> last_by_name(const std::filesystem::path& path) {
    const auto stem = path.stem().string();
    const auto last = parse_number(stem);
    if (!last || path.extension() != head_extension || stem != std::format("{:020}", *last)) return std::nullopt;
    return Sequence{*last};
}

Result<Head> read_head(const std::filesystem::path& path, const PublicKey* key) {
    const auto note = ANEL_TRY(read_plain(path));
    auto head = key != nullptr ? open_head(note, *key) : parse_unchecked_head(note);
    if (!head) head.error().cause = std::format("{}: {}", path.string(), head.error().cause);
    return head;
}

std::optional<Tree> read_tree(const std::filesystem::path& path, const Head& head) {
    const auto text = read_plain(std::filesystem::path{path}.replace_extension(frontier_extension)).value_or("");
    std::string_view rest = text;
    auto frontier = take_hash_lines(rest);
    return frontier ? head.tree_with(std::move(*frontier)) : std::nullopt;
}

Result<std::vector<RestoreNote>> read_restores(const std::filesystem::path& folder, const PublicKey* key) {
    std::vector<RestoreNote> restores;
    for (const auto& name :
         Folder::open_as_caller(folder).and_then(&Folder::names).value_or(std::vector<std::string>{})) {
        if (name.starts_with('.') || !name.ends_with(restore_extension)) continue;
        auto restore = open_restore(ANEL_TRY(read_plain(folder / name)), key);
        if (!restore)
            return failure(ErrorCode::malformed,
                           std::format("{}: {}", (folder / name).string(), restore.error().cause));
        restores.push_back(std::move(*restore));
    }
    return restores;
}

bool is_signers_own(const std::filesystem::path& path) {
    const auto month = path.parent_path().filename().string();
    return last_by_name(path) && month.size() == 7 && month.find_first_not_of("0123456789") == 4 && month[4] == '-';
}

std::filesystem::path permanent_path(std::string_view month, Sequence last) {
    return std::format("{}/{:020}{}", month, last.value, head_extension);
}

Result<void> write_permanent(const Folder& heads, const std::string& month, const Head& head,
                             const std::optional<Tree>& tree, bool sweeps) {
    ANEL_TRY(heads.add_folder(month));
    ANEL_TRY(heads.sync());
    const auto folder = ANEL_TRY(heads.open_folder(month));
    const auto write = [&](const char* extension, std::string_view text) -> Result<void> {
        const auto name = permanent_path(month, head.last()).stem().string() + extension;
        auto file = ANEL_TRY(NewFile::create(folder, {.kind = name, .sweeps = sweeps}));
        ANEL_TRY(file.append({as_bytes(text)}));
        return file.replace(name);
    };
    if (tree) ANEL_TRY(write(frontier_extension, hash_lines(tree->frontier())));
    return write(head_extension, head.note);
}

Result<void> write_restore(const Folder& heads, const RestoreNote& restore) {
    const auto name = std::format("{:016x}{}", restore.to.tree, restore_extension);
    if (!ANEL_TRY(heads.has(name))) ANEL_TRY(create_file(heads, name, {.kind = "restore"}, {as_bytes(restore.note)}));
    return {};
}

Result<void> copy_heads(const std::filesystem::path& heads, const Head& newest, const std::filesystem::path& backup,
                        Sequence end) {
    const auto copy = backup / heads_folder_name;
    const auto top = ANEL_TRY(Folder::open(backup));
    auto present =
        ANEL_TRY(top.has(heads_folder_name)) ? ANEL_TRY(list_heads(copy)) : std::vector<std::filesystem::path>{};
    if (!present.empty() && read_head(present.front(), nullptr).value_or(newest).origin != newest.origin) {
        int number = 1;
        while (ANEL_TRY(top.has(std::format("{}.{}", heads_folder_name, number)))) ++number;
        ANEL_TRY(top.rename(heads_folder_name, std::format("{}.{}", heads_folder_name, number)));
        present.clear();
    }
    if (ANEL_TRY(top.add_folder(heads_folder_name))) ANEL_TRY(top.sync());
    const auto to = ANEL_TRY(top.open_folder(heads_folder_name, O_NOFOLLOW));
    for (const auto& restore : ANEL_TRY(read_restores(heads, nullptr))) ANEL_TRY(write_restore(to, restore));
    if (newest.last() > end)
        return create_file(to, head_ahead_name, {.kind = head_ahead_name}, {as_bytes(newest.note)}).transform([](bool) {
        });
    std::set<std::optional<Sequence>> copied;
    for (const auto& path : present) copied.insert(last_by_name(path));
    for (const auto& path : ANEL_TRY(list_heads(heads))) {
        if (!is_signers_own(path) || last_by_name(path) > newest.last() || copied.contains(last_by_name(path)))
            continue;
        const auto head = ANEL_TRY(read_head(path, nullptr));
        if (head.origin != newest.origin || head.last() > newest.last()) continue;
        ANEL_TRY(write_permanent(to, path.parent_path().filename(), head, read_tree(path, head)));
    }
    if (read_head(copy / newest_head_name, nullptr).value_or(Head{}).size < newest.size)
        ANEL_TRY(replace_file(to, newest_head_name, newest.note));
    return {};
}

}  // namespace anel::signing
