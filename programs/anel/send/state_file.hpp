// The state file of `anel send --resume` and `--follow`.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/files/io/file.hpp"
#include "programs/anel/send/state.hpp"

namespace anel::command {

/// The first line is a full snapshot of the state. Later lines omit the file entries that have not changed. Appending a
/// line takes one sync, whereas replacing the file takes two. The file is replaced on a process's first save and
/// whenever it grows too large. Only one process may use it at a time.
class StateFile {
public:
    /// Creates any missing parent folders. Fails with `bad_configuration` if that fails or the file is in use.
    /// Also fails like add_target_file().
    static Result<StateFile> open(const std::filesystem::path& path);

    [[nodiscard]] std::string name() const { return path_.string(); }
    /// Saves the state durably, unless it is unchanged. After an error, all further calls fail, because a retried sync
    /// can succeed without writing the lost data.
    /// Fails with `disk_full`, `io_failed` or `sync_failed`.
    Result<void> save(SendState& state);

private:
    Result<void> append(const std::string& line);
    Result<void> replace(const SendState& state);

    std::filesystem::path path_;
    File lock_;
    File file_;  ///< invalid until this process has replaced the file
    std::uint64_t bytes_ = 0;
    std::uint64_t bytes_max_ = 0;  ///< the size at which the file is replaced
    std::string saved_;            ///< the last saved state, serialized without file entries
    Result<void> last_save_;
};

/// Reads a state file without locking it. Returns nothing if the file is missing or empty.
/// Fails with `bad_configuration` if it cannot be opened or is invalid, or with `io_failed`.
Result<std::optional<SendState>> read_state(const std::filesystem::path& path);

/// Returns `anel/ID.state` under `$XDG_STATE_HOME` or `$HOME/.local/state`.
/// Fails with `bad_configuration` if neither is set.
Result<std::filesystem::path> default_state_path(std::string_view client_id);

}  // namespace anel::command
