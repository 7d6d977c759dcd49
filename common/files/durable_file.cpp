#include "common/files/durable_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <linux/magic.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>

#include "common/files/fail_points.hpp"
#include "common/files/file_lock.hpp"
#include "common/files/permissions.hpp"
#include "common/files/privilege.hpp"

namespace anel {
namespace {

constexpr std::string_view hidden_ending = ".new";
constexpr std::size_t random_digits = 16;

std::string hidden_beginning(std::string_view kind) {
    constexpr std::size_t kind_bytes_max = 200;  // file names are limited to 255 bytes
    return fmt::format(".{}.", kind.substr(0, kind_bytes_max));
}

/// Returns false if the file is already locked.
bool lock_new_file(int fd, LockKind kind) { return lock_range(fd, kind, new_file_byte) != Lock::busy; }

/// FAT persists a renamed file's location and size only when the file itself is synced. Syncing the folder is not
/// enough.
bool forgets_renamed_files(int fd) {
    constexpr long exfat_magic = 0x2011bab0;
    struct statfs system{};
    return ::fstatfs(fd, &system) == 0 && (system.f_type == MSDOS_SUPER_MAGIC || system.f_type == exfat_magic);
}

NewFile::Options options_for(const std::filesystem::path& path, mode_t mode) {
    return {.kind = path.filename().string(), .what = path.string(), .mode = mode};
}

}  // namespace

Result<void> remove_file(int folder, const std::string& name, const std::filesystem::path& where) {
    if (sys::unlink(folder, name.c_str()) == 0 || errno == ENOENT) return {};
    return io_failure("remove " + (where / name).string(), errno);
}

bool is_hidden_name(std::string_view name) {
    if (!name.starts_with('.') || !name.ends_with(hidden_ending)) return false;
    name.remove_suffix(hidden_ending.size());
    const auto random = name.substr(name.rfind('.') + 1);
    return random.size() == random_digits && random.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

void remove_abandoned(int folder, std::string_view kind) {
    const auto beginning = hidden_beginning(kind);
    for (const auto& name : list_names(folder, "a folder").value_or(std::vector<std::string>{})) {
        if (name.size() != beginning.size() + random_digits + hidden_ending.size()) continue;
        if (!name.starts_with(beginning) || !is_hidden_name(name)) continue;
        const Descriptor fd{open_at(folder, name.c_str(), O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC, 0)};
        if (fd.valid() && lock_new_file(fd.get(), LockKind::shared)) sys::unlink(folder, name.c_str());
    }
}

Result<NewFile> NewFile::create(int folder, Options options) {
    if (options.sweeps) remove_abandoned(folder, options.kind);
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
        NewFile file{folder, options};
        file.hidden_ =
            fmt::format("{}{:0{}x}{}", hidden_beginning(options.kind), env().random(), random_digits, hidden_ending);
        file.fd_ =
            Descriptor{open_at(folder, file.hidden_.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, options.mode)};
        if (!file.fd_.valid()) return creation_failure(folder, options.what, errno);
        // Until the file is locked, another process may delete it as abandoned.
        if (lock_new_file(file.fd(), LockKind::exclusive) && ANEL_TRY(is_named(folder, file.hidden_))) return file;
    }
    return io_failure("create " + options.what, ENOENT);
}

Result<NewFile> NewFile::create_like(int original, int folder, Options options) {
    // Create the file as owner-only. Otherwise, another user could open it before it has its permissions, and keep that
    // access.
    options.mode = S_IRUSR | S_IWUSR;
    auto file = ANEL_TRY(create(folder, options));
    if (const int error = copy_permissions(original, file.fd()))
        return io_failure("set the permissions of " + options.what, error);
    return file;
}

NewFile::~NewFile() {
    if (fd_.valid()) remove_hidden_name();
}

void NewFile::remove_hidden_name() {
    const int error = errno;
    if (!hidden_.empty()) sys::unlink(folder_, std::exchange(hidden_, {}).c_str());
    errno = error;
}

Descriptor NewFile::release() {
    remove_hidden_name();
    return std::move(fd_);
}

Result<void> NewFile::append(std::initializer_list<BytesView> pieces) {
    ANEL_TRY(write_all(fd(), pieces, bytes_, options_.kind + ".write", options_.what));
    for (const auto piece : pieces) bytes_ += piece.size();
    return {};
}

Result<void> NewFile::sync() {
    if (sys::fsync(fd()) != 0) return sync_failure(options_.what, errno);
    fail_points::pass(options_.kind + ".before_link");
    return {};
}

Result<void> NewFile::rename_to(const std::string& name) {
    if (sys::rename(folder_, hidden_.c_str(), name.c_str()) != 0) return io_failure("create " + options_.what, errno);
    hidden_.clear();
    if (forgets_renamed_files(fd()) && sys::fsync(fd()) != 0) return sync_failure(options_.what, errno);
    return {};
}

Result<bool> NewFile::publish(const std::string& name) {
    ANEL_TRY(sync());
    bool is_ours = sys::link(fd(), folder_, name.c_str()) == 0;
    if (!is_ours && (errno == EPERM || errno == EOPNOTSUPP || errno == ENOSYS)) {
        // FAT and some network shares do not support hard links. Fall back to checking for the name and then renaming.
        // This is not atomic, but nodes refuse to run on such file systems, so no other process competes for the name.
        is_ours = !ANEL_TRY(is_named(folder_, name));
        if (is_ours) ANEL_TRY(rename_to(name));
    } else if (!is_ours && errno != EEXIST) {
        return io_failure("create " + name, errno);
    }
    remove_hidden_name();
    ANEL_TRY(fsync_folder(folder_, options_.what));
    return is_ours;
}

Result<void> NewFile::replace(const std::string& name) {
    ANEL_TRY(sync());
    ANEL_TRY(rename_to(name));
    return fsync_folder(folder_, options_.what);
}

Result<bool> create_file(int folder, const std::string& name, NewFile::Options options,
                         std::initializer_list<BytesView> content) {
    auto file = ANEL_TRY(NewFile::create(folder, std::move(options)));
    ANEL_TRY(file.append(content));
    return file.publish(name);
}

Result<bool> create_file(const std::filesystem::path& path, std::string_view text, mode_t mode) {
    const auto folder = ANEL_TRY(open_folder_of(path));
    return create_file(folder.get(), path.filename().string(), options_for(path, mode), {as_bytes(text)});
}

Result<Descriptor> replace_file(const std::filesystem::path& path, std::string_view text) {
    const auto folder = ANEL_TRY(open_folder_of(path));
    auto file = ANEL_TRY(NewFile::create(folder.get(), options_for(path, 0666)));
    ANEL_TRY(file.append({as_bytes(text)}));
    ANEL_TRY(file.replace(path.filename().string()));
    return file.release();
}

Result<void> for_each_chunk(const ReadAt& read, const ByteRange& range,
                            const std::function<Result<void>(Bytes&, std::uint64_t)>& visit) {
    constexpr std::uint64_t chunk_bytes = 1024 * 1024;
    Bytes chunk;
    for (std::uint64_t at = range.begin; at < range.end; at += chunk.size()) {
        chunk.resize(std::min(chunk_bytes, range.end - at));
        chunk.resize(ANEL_TRY(read(chunk, at)));
        if (chunk.empty()) break;
        ANEL_TRY(visit(chunk, at));
    }
    return {};
}

Result<void> copy_bytes(const ReadAt& read, std::uint64_t end, BytesView first, int folder, const std::string& name,
                        mode_t permissions) {
    const mode_t mode = permissions | S_IRUSR | S_IWUSR;
    auto copy = ANEL_TRY(NewFile::create(folder, {.kind = "backup", .what = name, .mode = mode, .sweeps = false}));
    ANEL_TRY(for_each_chunk(read, {0, end}, [&](Bytes& chunk, std::uint64_t at) {
        if (at == 0) std::copy_n(first.begin(), std::min(first.size(), chunk.size()), chunk.begin());
        return copy.append({chunk});
    }));
    return copy.replace(name);
}

Result<void> copy_whole(int from, int folder, const std::string& name) {
    const auto status = ANEL_TRY(status_of(from, name));
    return copy_bytes(reader_of(from, name), status.bytes, {}, folder, name, status.permissions);
}

Result<Descriptor> open_folder_of(const std::filesystem::path& file) {
    const auto folder = file.has_parent_path() ? file.parent_path() : ".";
    Descriptor fd{open_at(AT_FDCWD, folder.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC, 0)};
    if (!fd.valid()) return io_failure("write " + file.string(), errno);
    return fd;
}

std::error_code make_durable_folder(const std::filesystem::path& path) {
    if (mkdir_guarded(path, 0777) != 0) {
        const std::error_code error{errno, std::generic_category()};
        std::error_code ignored;
        return std::filesystem::is_directory(path, ignored) ? std::error_code{} : error;
    }
    const Descriptor parent{open_at(AT_FDCWD, (path / "..").c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    if (!parent.valid() || sys::fsync(parent.get()) != 0) return {errno, std::generic_category()};
    return {};
}

int try_free_space(int folder, std::uint64_t bytes) {
    const auto trial = NewFile::create(folder, {.kind = "trial", .what = "a trial file"});
    return trial && sys::reserve(trial->fd(), 0, static_cast<off_t>(bytes)) == 0 ? 0 : errno;
}

}  // namespace anel
