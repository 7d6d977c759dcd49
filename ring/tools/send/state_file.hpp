// The state file of `anel send --resume` and `--follow`.
#pragma once

#include <filesystem>
#include <optional>
#include <string>

#include "common/descriptor.hpp"
#include "ring/tools/send/state.hpp"

namespace anel::command {

/// The first line of the file is a whole state. Each further line has it again, but with only those files of the log that
/// have changed. A line is appended and synced, which takes one sync where a new file takes two. The first save of a
/// process replaces the file, and so does one that finds it long. One process at a time may use it.
class StateFile {
public:
    /// Makes the folders that are missing. `bad_configuration`: they cannot be made, or the file is in use.
    [[nodiscard]] static Result<StateFile> open(const std::filesystem::path& path);

    [[nodiscard]] std::string name() const { return path_.string(); }
    /// When this returns, the state survives a power cut. Does nothing if this process has saved the same. After an
    /// error every further call fails, because a second sync may succeed without writing what the first one lost.
    [[nodiscard]] Result<void> save(SendState& state);

private:
    [[nodiscard]] Result<void> append(const std::string& line);
    [[nodiscard]] Result<void> replace(const SendState& state);

    std::filesystem::path path_;
    Descriptor lock_;
    Descriptor file_;  ///< invalid until this process has replaced the file
    std::uint64_t bytes_ = 0;
    std::uint64_t bytes_max_ = 0;  ///< beyond this the file is replaced
    std::string saved_;            ///< the line of the last state that was saved, without files
    Result<void> last_save_;
};

/// What a state file has. It needs no lock. @return none: there is no such file, or it is empty.
/// `bad_configuration`: it cannot be read, or has no state.
[[nodiscard]] Result<std::optional<SendState>> read_state(const std::filesystem::path& path);

/// `$XDG_STATE_HOME/anel/ID.state`, or the same in `~/.local/state`. `bad_configuration` if neither variable is set.
[[nodiscard]] Result<std::filesystem::path> default_state_path(std::string_view client_id);

}  // namespace anel::command
