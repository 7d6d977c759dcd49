// The state file of `anel send --resume` and `--follow`.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/descriptor.hpp"
#include "ring/command/send/state.hpp"

namespace anel::command {

/// Each line of the file is a whole state, and the last sound line counts. A line is appended and synced, which takes
/// one sync where a new file takes two. The first save of a process replaces the file, and so does one that finds it long.
/// One process at a time may use it.
class StateFile {
public:
    /// Makes the folders that are missing. `bad_configuration`: it cannot be read, has no state, or is in use.
    [[nodiscard]] static Result<StateFile> open(const std::filesystem::path& path);

    [[nodiscard]] std::string name() const { return path_.string(); }
    /// What the file has; none: there is no such file, or it is empty.
    [[nodiscard]] const std::optional<SendState>& saved() const { return saved_; }
    /// When this returns, the state survives a power cut. Does nothing if this process has saved the same. After an
    /// error every further call fails, because a second sync may succeed without writing what the first one lost.
    [[nodiscard]] Result<void> save(const SendState& state);

private:
    [[nodiscard]] Result<void> read_last();
    [[nodiscard]] Result<void> append(const std::string& line);
    [[nodiscard]] Result<void> replace(const std::string& line);

    std::filesystem::path path_;
    Descriptor lock_;
    Descriptor file_;  ///< invalid until this process has replaced the file
    std::uint64_t bytes_ = 0;
    std::optional<SendState> saved_;
    Result<void> last_save_;
};

/// `$XDG_STATE_HOME/anel/ID.state`, or the same in `~/.local/state`. `bad_configuration` if neither variable is set.
[[nodiscard]] Result<std::filesystem::path> default_state_path(std::string_view client_id);

}  // namespace anel::command
