#include "features/reading/commands/export/export_folder.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <utility>

#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "common/files/state_lock.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel::command {
Result<ExportFolder> ExportFolder::open(const std::filesystem::path& path, RowFormat format) {
    ANEL_TRY(add_target_folder(path));
    const AsCaller caller;
    const auto not_made = make_durable_folder(path);
    Descriptor descriptor{open_at(AT_FDCWD, path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    const auto refuse = [&](const char* why) {
        return failure(ErrorCode::bad_configuration, fmt::format("{}: {}", path.string(), why));
    };
    if (!descriptor.valid()) return refuse(std::strerror(errno));
    if (not_made) return refuse(not_made.message().c_str());
    if (const auto why =
            lock_state(descriptor.get(), path, "another anel export is using this folder", WithoutLocks::warn))
        return refuse(why->c_str());
    return ExportFolder{path, std::move(descriptor), format};
}

std::filesystem::path ExportFolder::path_of(std::uint64_t file) const {
    return (path_ / rotated_name(file)).replace_extension(format_ == RowFormat::csv ? ".csv" : ".jsonl");
}

bool ExportFolder::has(std::uint64_t file) const {
    const AsCaller caller;
    return status_at(AT_FDCWD, path_of(file).c_str()).has_value();
}

Result<std::uint64_t> ExportFolder::newest() const {
    const AsCaller caller;
    std::uint64_t newest = 0;
    for (const auto& name : ANEL_TRY(list_names(descriptor_.get(), path_.native()))) {
        const auto file = rotated_number(std::filesystem::path{name}.replace_extension(".txt").native());
        if (file && path_of(*file) == path_ / name) newest = std::max(newest, *file);
    }
    return newest;
}

bool ExportFolder::is_empty(std::uint64_t file) const {
    const AsCaller caller;
    return status_at(AT_FDCWD, path_of(file).c_str()).value_or(FileStatus{}).bytes == 0;
}

Result<bool> ExportFolder::has_line(std::uint64_t file, std::string_view begin) const {
    constexpr std::uint64_t step = 1024 * 1024;
    const AsCaller caller;
    const auto path = path_of(file).string();
    const Descriptor fd{open_at(AT_FDCWD, path.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!fd.valid()) return io_failure("read " + path, errno);
    const auto wanted = fmt::format("\n{}", begin);
    Bytes part(step + wanted.size());
    // Search backward, because callers look for the last line.
    for (std::uint64_t at = ANEL_TRY(status_of(fd.get(), path)).bytes; at > 0;) {
        at -= std::min(at, step);
        const auto text = as_text(part).substr(0, ANEL_TRY(read_at(fd.get(), part, at, path)));
        if (text.find(wanted) != text.npos || (at == 0 && text.starts_with(begin))) return true;
    }
    return false;
}

ReadResult<void> ExportFolder::add(std::uint64_t file, const RowMaker& rows) const {
    const AsCaller caller;
    auto made = ANEL_TRY(
        NewFile::create(descriptor_.get(),
                        {.kind = "export", .what = path_of(file).string(), .sweeps = !std::exchange(is_swept_, true)}));
    const auto append = [&](std::string_view text) { return as_caller([&] { return made.append({as_bytes(text)}); }); };
    ANEL_TRY(as_owner([&] { return rows(append); }));
    ANEL_TRY(made.replace(path_of(file).filename().string()));
    return {};
}

}  // namespace anel::command
