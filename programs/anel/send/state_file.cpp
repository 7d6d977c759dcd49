#include "programs/anel/send/state_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <cctype>
#include <cstdlib>
#include <format>
#include <utility>

#include "common/files/io/durable_file.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/lines.hpp"

namespace anel::command {
namespace {

constexpr std::uint64_t foreign_state_bytes = 1024 * 1024 * 1024;  ///< anything larger cannot be a state file

std::unexpected<Error> refuse_state(const std::filesystem::path& path, std::string_view why) {
    return failure(ErrorCode::bad_configuration, std::format("state file {}: {}", path.string(), why));
}

}  // namespace

Result<StateFile> StateFile::open(const std::filesystem::path& path) {
    const auto unwritable = [&](const std::string& why) {
        return refuse_state(path, std::format("cannot be written: {}; choose another file with --state", why));
    };
    if (!path.has_filename()) return refuse_state(path, "expected a file name");
    StateFile file;
    file.path_ = ANEL_TRY(add_target_file(path));
    const auto folder = file.path_.has_parent_path() ? Folder::create_all(file.path_.parent_path()) : Folder::open(".");
    if (!folder) return unwritable(reason_of(folder.error()));
    // NFS grants an exclusive lock only on a descriptor that is open for writing.
    const auto lock = folder->open_file(file.path_.filename().string() + ".lock", O_RDWR | O_CREAT | O_NOFOLLOW);
    if (!lock) return unwritable(reason_of(lock.error()));
    file.lock_ = *lock;
    constexpr auto in_use = "another anel send is using it; run one at a time, or give each its own --id";
    if (const auto why = lock_state(file.lock_, in_use, WithoutLocks::stop)) return refuse_state(path, *why);
    return file;
}

Result<std::optional<SendState>> read_state(const std::filesystem::path& path) {
    constexpr auto no_state = "it is damaged or is not a state file; move it away, or choose another file with --state";
    const auto file = File::open_input(path, O_RDONLY | O_NONBLOCK);
    if (!file && file.error().error_number == ENOENT) return std::nullopt;
    if (!file) return refuse_state(path, "cannot be read: " + reason_of(file.error()));
    const auto status = ANEL_TRY(file->status());
    if (!status.is_regular() || status.bytes > foreign_state_bytes) return refuse_state(path, no_state);
    const auto text = ANEL_TRY(file->read_start(foreign_state_bytes));
    if (text.empty()) return std::nullopt;
    // Stop at the first invalid line. This is safe after an interrupted write, because messages are pushed only after
    // their line is synced. If a synced line was corrupted instead, the ledger has more messages than the state
    // records, and the sender refuses to resume.
    SendState state;
    bool has_line = false;
    for (std::string_view rest = text; !rest.empty(); has_line = true) {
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
    ANEL_TRY(file_.write({as_bytes(line)}, bytes_, "send_state.write"));
    ANEL_TRY(file_.sync_data());
    bytes_ += line.size();
    return {};
}

Result<void> StateFile::replace(const SendState& state) {
    std::set<std::uint64_t> keys;
    for (const auto& one : state.files.all()) keys.insert(one.first);
    const auto line = line_of_state(state, keys);
    const auto folder = ANEL_TRY(Folder::open_parent_of(path_));
    file_ = ANEL_TRY(replace_file(folder, path_.filename(), line));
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
        name += plain ? std::string(1, one) : std::format("%{:02X}", byte);
    }
    for (const auto& [variable, below] : {std::pair{"XDG_STATE_HOME", "anel"}, {"HOME", ".local/state/anel"}}) {
        const char* folder = std::getenv(variable);
        if (folder != nullptr && *folder == '/') return std::filesystem::path{folder} / below / (name + ".state");
    }
    return failure(ErrorCode::bad_configuration, "HOME is not set; specify the state file with --state");
}

}  // namespace anel::command
