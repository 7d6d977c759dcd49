#include "client/tools/send/state_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cctype>
#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <utility>

#include "common/files/durable_file.hpp"
#include "common/files/privilege.hpp"
#include "common/files/state_lock.hpp"
#include "common/text/lines.hpp"

namespace anel::command {
namespace {

constexpr std::uint64_t foreign_state_bytes = 1024 * 1024 * 1024;  ///< anything larger cannot be a state file

tl::unexpected<Error> refuse_state(const std::filesystem::path& path, std::string_view why) {
    return failure(ErrorCode::bad_configuration, fmt::format("state file {}: {}", path.string(), why));
}

std::error_code make_durable_folders(const std::filesystem::path& folder) {
    std::error_code ignored;
    if (folder.empty() || std::filesystem::exists(folder, ignored) || !folder.has_relative_path()) return {};
    if (const auto error = make_durable_folders(folder.parent_path())) return error;
    return make_durable_folder(folder);
}

}  // namespace

Result<StateFile> StateFile::open(const std::filesystem::path& path) {
    const auto unwritable = [&](const std::string& why) {
        return refuse_state(path, fmt::format("cannot be written: {}; choose another file with --state", why));
    };
    if (!path.has_filename()) return refuse_state(path, "expected a file name");
    StateFile file;
    file.path_ = ANEL_TRY(add_target_file(path));
    if (const auto error = make_durable_folders(file.path_.parent_path())) return unwritable(error.message());
    // NFS grants an exclusive lock only on a descriptor that is open for writing.
    file.lock_ =
        Descriptor{open_at(AT_FDCWD, (file.name() + ".lock").c_str(), O_RDWR | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0666)};
    if (!file.lock_.valid()) return unwritable(std::strerror(errno));
    constexpr auto in_use = "another anel send is using it; run one at a time, or give each its own --id";
    if (const auto why = lock_state(file.lock_.get(), path, in_use, WithoutLocks::stop))
        return refuse_state(path, *why);
    return file;
}

Result<std::optional<SendState>> read_state(const std::filesystem::path& path) {
    constexpr auto no_state = "it is damaged or is not a state file; move it away, or choose another file with --state";
    const Descriptor file{::open(path.c_str(), O_RDONLY | O_NONBLOCK | O_CLOEXEC)};
    if (!file.valid() && errno == ENOENT) return std::nullopt;
    if (!file.valid()) return refuse_state(path, fmt::format("cannot be read: {}", std::strerror(errno)));
    const auto status = ANEL_TRY(status_of(file.get(), path.string()));
    if (!status.is_regular || status.bytes > foreign_state_bytes) return refuse_state(path, no_state);
    Bytes bytes(status.bytes);
    bytes.resize(ANEL_TRY(read_at(file.get(), bytes, 0, path.string())));
    if (bytes.empty()) return std::nullopt;
    // Stop at the first invalid line. This is safe after an interrupted write, because messages are pushed only after
    // their line is synced. If a synced line was corrupted instead, the ledger has more messages than the state
    // records, and the sender refuses to resume.
    SendState state;
    bool has_line = false;
    for (auto rest = as_text(bytes); !rest.empty(); has_line = true) {
        const auto applied = apply_line(take_until('\n', rest), state);
        if (!applied) return refuse_state(path, applied.error().message());
        if (!*applied) break;
    }
    if (!has_line) return refuse_state(path, no_state);
    return state;
}

Result<void> StateFile::save(SendState& state) {
    const auto changed = state.files.take_changed();
    auto without_files = line_of_state(state, {});
    if (!last_save_ || (changed.empty() && without_files == saved_)) return last_save_;
    saved_ = std::move(without_files);
    last_save_ = bytes_ < bytes_max_ ? append(line_of_state(state, changed)) : replace(state);
    return last_save_;
}

Result<void> StateFile::append(const std::string& line) {
    const auto what = "the state file " + name();
    ANEL_TRY(write_all(file_.get(), {as_bytes(line)}, bytes_, "send_state.write", what));
    if (sys::fdatasync(file_.get()) != 0) return io_failure("sync " + what, errno);
    bytes_ += line.size();
    return {};
}

Result<void> StateFile::replace(const SendState& state) {
    std::set<std::uint64_t> keys;
    for (const auto& one : state.files.all()) keys.insert(one.first);
    const auto line = line_of_state(state, keys);
    file_ = ANEL_TRY(replace_file(path_, line));
    bytes_ = line.size();
    // This limits full snapshots to a quarter of the bytes written, however many files the log has.
    bytes_max_ = 4 * bytes_ + 256 * 1024;
    return {};
}

Result<std::filesystem::path> default_state_path(std::string_view client_id) {
    std::string name;
    for (const char one : client_id) {
        const auto byte = static_cast<unsigned char>(one);
        const bool plain = (byte < 0x80 && std::isalnum(byte) != 0) || one == '-' || one == '_' || one == '.';
        name += plain ? std::string(1, one) : fmt::format("%{:02X}", byte);
    }
    for (const auto& [variable, below] : {std::pair{"XDG_STATE_HOME", "anel"}, {"HOME", ".local/state/anel"}}) {
        const char* folder = std::getenv(variable);
        if (folder != nullptr && *folder == '/') return std::filesystem::path{folder} / below / (name + ".state");
    }
    return failure(ErrorCode::bad_configuration, "HOME is not set; specify the state file with --state");
}

}  // namespace anel::command
