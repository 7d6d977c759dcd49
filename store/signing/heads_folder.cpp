#include "store/signing/heads_folder.hpp"

#include <unistd.h>

#include <algorithm>
#include <format>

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
                   !name.ends_with(proof_extension)) {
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

}  // namespace anel::signing
