#include "ring/ledger/disk/durable_file.hpp"

#include <fcntl.h>

#include <cerrno>

namespace anel {

Result<void> replace_file(FileSystem& files, const std::filesystem::path& path, std::string_view text) {
    constexpr auto part = ".part";
    const auto failed = [&] { return io_failure("write " + path.string(), errno); };
    const Descriptor folder{files.open(AT_FDCWD, path.parent_path().c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0)};
    if (!folder.valid()) return failed();
    const Descriptor fd{files.open(folder.get(), part, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0666)};
    if (!fd.valid()) return failed();
    ANEL_TRY(write_all(files, fd.get(), {as_bytes(text)}, 0, "heads.write", path.string()));
    if (files.fsync(fd.get()) != 0 || files.rename(folder.get(), part, path.filename().c_str()) != 0) return failed();
    if (files.fsync(folder.get()) != 0) return failed();
    return {};
}

}  // namespace anel
