#include "features/signing/heads_folder.hpp"

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>

#include "common/text/lines.hpp"

namespace anel::signing {
namespace {

tl::unexpected<Error> bad_file(const std::filesystem::path& path, std::string_view why) {
    return failure(ErrorCode::bad_configuration, fmt::format("{}: {}", path.string(), why));
}

/// Like read_whole(), but for untrusted paths: it never blocks on a pipe.
Result<std::string> read_plain(const std::filesystem::path& path) {
    std::error_code error;
    if (!std::filesystem::is_regular_file(path, error))
        return bad_file(path, error ? error.message() : "not a regular file");
    return read_whole(path);
}

}  // namespace

Result<std::string> read_whole(const std::filesystem::path& path, std::size_t bytes_max) {
    // /dev/stdin cannot be opened if it is a socket, or a pipe that another user created.
    auto text = path == "-" ? read_small_file(STDIN_FILENO, "-", bytes_max) : read_small_file(path, 0, bytes_max);
    if (!text) text.error().code = ErrorCode::bad_configuration;
    return text;
}

Result<std::vector<std::filesystem::path>> list_heads(const std::filesystem::path& folder) {
    std::error_code error;
    if (std::filesystem::is_regular_file(folder, error)) return std::vector<std::filesystem::path>{folder};
    std::vector<std::filesystem::path> paths;
    for (std::filesystem::recursive_directory_iterator entry{folder, error}, end; !error && entry != end;
         entry.increment(error)) {
        const auto name = entry->path().filename().string();
        std::error_code ignored;  // reading the file will report the error
        if (name.starts_with('.') || name == "lost+found") entry.disable_recursion_pending();
        else if (name == signer_state_name || name.ends_with(frontier_extension) || name.ends_with(proof_extension))
            continue;
        else if (entry->is_symlink(ignored) || !entry->is_directory(ignored)) paths.push_back(entry->path());
    }
    if (error) return bad_file(folder, error.message());
    std::ranges::sort(paths);
    return paths;
}

std::optional<Sequence> last_by_name(const std::filesystem::path& path) {
    const auto stem = path.stem().string();
    const auto last = parse_number(stem);
    if (!last || path.extension() != head_extension || stem != fmt::format("{:020}", *last)) return std::nullopt;
    return Sequence{*last};
}

Result<Head> read_head(const std::filesystem::path& path, const PublicKey* key) {
    const auto note = ANEL_TRY(read_plain(path));
    auto head = key != nullptr ? open_head(note, *key) : parse_unchecked_head(note);
    if (!head) head.error().cause = fmt::format("{}: {}", path.string(), head.error().cause);
    return head;
}

std::optional<Tree> read_tree(const std::filesystem::path& path, const Head& head) {
    const auto text = read_plain(std::filesystem::path{path}.replace_extension(frontier_extension)).value_or("");
    std::string_view rest = text;
    auto frontier = take_hash_lines(rest);
    return frontier ? head.tree_with(std::move(*frontier)) : std::nullopt;
}

}  // namespace anel::signing
