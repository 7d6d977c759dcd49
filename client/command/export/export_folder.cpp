#include "client/command/export/export_folder.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>

#include "client/command/lasting_folder.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel::command {
namespace {

ReadResult<void> write_rows(const std::string& path, const RowMaker& rows) {
    const Descriptor to{::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0666)};
    if (!to.valid()) return io_failure("make " + path, errno);
    FileSystem files;
    std::uint64_t end = 0;
    ANEL_TRY(rows([&](std::string_view text) {
        end += text.size();
        return write_all(files, to.get(), {as_bytes(text)}, end - text.size(), "export.write", path);
    }));
    if (::fsync(to.get()) != 0) return io_failure("sync " + path, errno);
    return {};
}

}  // namespace

Result<ExportFolder> ExportFolder::open(const std::filesystem::path& path, RowFormat format) {
    const auto not_made = make_lasting_folder(path);
    Descriptor descriptor{::open(path.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    const auto refuse = [&](const char* why) {
        return failure(ErrorCode::bad_configuration, fmt::format("{}: {}", path.string(), why));
    };
    if (!descriptor.valid()) return refuse(std::strerror(errno));
    if (not_made) return refuse(not_made.message().c_str());
    if (::flock(descriptor.get(), LOCK_EX | LOCK_NB) != 0) {
        return refuse("another anel export is using this folder");
    }
    return ExportFolder{path, std::move(descriptor), format};
}

std::filesystem::path ExportFolder::path_of(std::uint64_t file) const {
    return (path_ / finished_name(file)).replace_extension(format_ == RowFormat::csv ? ".csv" : ".jsonl");
}

bool ExportFolder::has(std::uint64_t file) const {
    std::error_code ignored;
    return std::filesystem::exists(path_of(file), ignored);
}

Result<std::uint64_t> ExportFolder::newest() const {
    std::uint64_t newest = 0;
    for (const auto& name : ANEL_TRY(list_names(descriptor_.get(), path_.native()))) {
        const auto file = finished_number(std::filesystem::path{name}.replace_extension(".txt").native());
        if (file && path_of(*file) == path_ / name) newest = std::max(newest, *file);
    }
    return newest;
}

bool ExportFolder::is_empty(std::uint64_t file) const {
    return status_at(AT_FDCWD, path_of(file).c_str()).value_or(FileStatus{}).bytes == 0;
}

Result<bool> ExportFolder::has_line(std::uint64_t file, std::string_view begin) const {
    constexpr std::uint64_t step = 1024 * 1024;
    const auto path = path_of(file).string();
    const Descriptor fd{::open(path.c_str(), O_RDONLY | O_CLOEXEC)};
    if (!fd.valid()) return io_failure("read " + path, errno);
    const auto wanted = fmt::format("\n{}", begin);
    Bytes part(step + wanted.size());
    // From the end, because callers ask for the last line.
    for (std::uint64_t at = ANEL_TRY(status_of(fd.get(), path)).bytes; at > 0;) {
        at -= std::min(at, step);
        const auto text = as_text(part).substr(0, ANEL_TRY(read_at(fd.get(), part, at, path)));
        if (text.find(wanted) != text.npos || (at == 0 && text.starts_with(begin))) return true;
    }
    return false;
}

ReadResult<void> ExportFolder::add(std::uint64_t file, const RowMaker& rows) const {
    const auto path = path_of(file).string();
    const auto part = path + ".part";
    if (auto written = write_rows(part, rows); !written) {
        ::unlink(part.c_str());
        return written;
    }
    if (::rename(part.c_str(), path.c_str()) != 0) return io_failure("make " + path, errno);
    if (::fsync(descriptor_.get()) != 0) return io_failure("sync " + path_.string(), errno);
    return {};
}

}  // namespace anel::command
