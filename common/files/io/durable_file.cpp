#include "common/files/io/durable_file.hpp"

#include <linux/magic.h>
#include <sys/stat.h>

#include <algorithm>
#include <format>

#include "common/files/io/env.hpp"
#include "common/files/io/fail_points.hpp"
#include "common/files/io/file_lock.hpp"
#include "common/files/io/retry.hpp"
#include "common/files/users/permissions.hpp"

namespace anel {
namespace {

constexpr std::string_view hidden_ending = ".new";
constexpr std::size_t random_digits = 16;

std::string hidden_beginning(std::string_view kind) {
    constexpr std::size_t kind_bytes_max = 200;  // file names are limited to 255 bytes
    return std::format(".{}.", kind.substr(0, kind_bytes_max));
}

/// Returns false if the file is already locked.
bool lock_new_file(const File& file, LockKind kind) { return lock_range(file, kind, new_file_byte) != Lock::busy; }

/// FAT persists a renamed file's location and size only when the file itself is synced. Syncing the folder is not
/// enough.
bool forgets_renamed_files(const File& file) {
    constexpr std::uint32_t exfat_magic = 0x2011bab0;
    const auto type = file.file_system_type().value_or(0);
    return type == MSDOS_SUPER_MAGIC || type == exfat_magic;
}

}  // namespace

bool is_hidden_name(std::string_view name) {
    if (!name.starts_with('.') || !name.ends_with(hidden_ending)) return false;
    name.remove_suffix(hidden_ending.size());
    const auto random = name.substr(name.rfind('.') + 1);
    return random.size() == random_digits && random.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

void remove_abandoned(const Folder& folder, std::string_view kind) {
    const auto beginning = hidden_beginning(kind);
    for (const auto& name : folder.names().value_or(std::vector<std::string>{})) {
        if (name.size() != beginning.size() + random_digits + hidden_ending.size()) continue;
        if (!name.starts_with(beginning) || !is_hidden_name(name)) continue;
        const auto file = folder.open_file(name, O_RDONLY | O_NOFOLLOW | O_NONBLOCK).value_or(File{});
        if (file.valid() && lock_new_file(file, LockKind::shared)) folder.try_remove(name);
    }
}

Result<NewFile> NewFile::create(const Folder& folder, const Options& options) {
    if (options.sweeps) remove_abandoned(folder, options.kind);
    return retry_on_race([&]() -> Result<NewFile> {
        auto hidden =
            std::format("{}{:0{}x}{}", hidden_beginning(options.kind), env().random(), random_digits, hidden_ending);
        auto created =
            ANEL_TRY(folder.create_hidden(hidden, options.name.empty() ? options.kind : options.name, options.mode));
        NewFile file{std::move(created), folder, options.kind, std::move(hidden)};
        // Until the file is locked, another process may delete it as abandoned.
        if (lock_new_file(file, LockKind::exclusive) && ANEL_TRY(folder.has(file.hidden_))) return file;
        return try_again(file.path() + " was removed while it was being created");
    });
}

Result<NewFile> NewFile::create_like(const File& original, const Folder& folder, Options options) {
    // Create the file as owner-only. Otherwise, another user could open it before it has its permissions, and keep that
    // access.
    options.mode = S_IRUSR | S_IWUSR;
    auto file = ANEL_TRY(create(folder, options));
    ANEL_TRY(copy_permissions(original, file));
    return file;
}

NewFile::~NewFile() {
    if (valid()) remove_hidden_name();
}

void NewFile::remove_hidden_name() {
    if (!hidden_.empty()) folder_.try_remove(std::exchange(hidden_, {}));
}

File NewFile::release() {
    remove_hidden_name();
    return std::exchange<File>(*this, {});
}

Result<void> NewFile::append(std::initializer_list<BytesView> pieces) {
    ANEL_TRY(write(pieces, bytes_, kind_ + ".write"));
    for (const auto piece : pieces) bytes_ += piece.size();
    return {};
}

Result<void> NewFile::sync_contents() {
    ANEL_TRY(sync());
    fail_points::pass(kind_ + ".before_link");
    return {};
}

Result<void> NewFile::rename_to(const std::string& name) {
    ANEL_TRY(folder_.rename(hidden_, name));
    hidden_.clear();
    return forgets_renamed_files(*this) ? sync() : Result<void>{};
}

Result<bool> NewFile::publish(const std::string& name) {
    ANEL_TRY(sync_contents());
    auto linked = folder_.link(*this, name);
    if (!linked && lacks_links(linked.error())) {
        // Check for the name, and then rename. This is not atomic, but nodes refuse to run on such file systems, so no
        // other process competes for the name.
        linked = !ANEL_TRY(folder_.has(name));
        if (*linked) ANEL_TRY(rename_to(name));
    }
    if (!linked) return linked;
    remove_hidden_name();
    ANEL_TRY(folder_.sync());
    return linked;
}

Result<void> NewFile::replace(const std::string& name) {
    ANEL_TRY(sync_contents());
    ANEL_TRY(rename_to(name));
    return folder_.sync();
}

Result<bool> create_file(const Folder& folder, const std::string& name, NewFile::Options options,
                         std::initializer_list<BytesView> content) {
    options.name = name;
    auto file = ANEL_TRY(NewFile::create(folder, options));
    ANEL_TRY(file.append(content));
    return file.publish(name);
}

Result<File> replace_file(const Folder& folder, const std::string& name, std::string_view text,
                          const std::string& kind) {
    auto file = ANEL_TRY(NewFile::create(folder, {.kind = kind.empty() ? name : kind, .name = name}));
    ANEL_TRY(file.append({as_bytes(text)}));
    ANEL_TRY(file.replace(name));
    return file.release();
}

Result<void> copy_bytes(const ReadAt& read, std::uint64_t end, BytesView first, const Folder& folder,
                        const std::string& name, mode_t permissions) {
    const mode_t mode = permissions | S_IRUSR | S_IWUSR;
    auto copy = ANEL_TRY(NewFile::create(folder, {.kind = "backup", .name = name, .mode = mode, .sweeps = false}));
    ANEL_TRY(for_each_chunk(read, {0, end}, [&](Bytes& chunk, std::uint64_t at) {
        if (at == 0) std::copy_n(first.begin(), std::min(first.size(), chunk.size()), chunk.begin());
        return copy.append({chunk});
    }));
    return copy.replace(name);
}

Result<void> copy_whole(const File& from, const Folder& folder, const std::string& name) {
    const auto status = ANEL_TRY(from.status());
    return copy_bytes(from.reader(), status.bytes, {}, folder, name, status.permissions());
}

Result<void> try_free_space(const Folder& folder, std::uint64_t bytes) {
    return ANEL_TRY(NewFile::create(folder, {.kind = "trial"})).reserve({0, bytes});
}

}  // namespace anel
