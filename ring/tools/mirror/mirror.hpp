// Keeps a copy of the files of the output in a folder that cannot hold a ledger, such as one that a Mac shares with its
// containers (docs/decisions/0048).
#pragma once

#include <filesystem>
#include <functional>

#include "ring/services/reading/folder_reader.hpp"

namespace anel::command {

/// The copy has the same files as the data folder, under the same names and never compressed, as far as their text is
/// durable. No byte of it is ever overwritten: a copy that does not fit the ledger is moved into a new folder.
///
/// The process may be killed at any moment. One process at a time may use a target.
class Mirror {
public:
    using Warn = std::function<void(const std::string&)>;
    /// Makes the target if only its last part is missing. `bad_configuration`: it cannot be written, is a data folder,
    /// or another mirror uses it.
    [[nodiscard]] static Result<std::unique_ptr<Mirror>> open(const std::filesystem::path& folder,
                                                              const std::filesystem::path& target, Warn warn);

    /// Copies what is new, at most 64 MiB. After an error it may be called again. @return whether nothing is left
    [[nodiscard]] ReadResult<bool> update();
    /// `bad_configuration`: the target has become a data folder, or was removed. Then no update works any more.
    [[nodiscard]] Result<void> check_target() const;

private:
    /// What the state file says. It is written now and then, and spares the next start from comparing everything.
    struct State {
        Cursor cursor;            ///< the history that the copy belongs to
        std::uint64_t file = 0;   ///< the number of the file whose text the copy's output.txt has
        std::uint64_t bytes = 0;  ///< this many bytes of it are known to be right
    };
    enum class Copied {
        all,
        some,     ///< the rest has to wait for the next update
        differs,  ///< the copy has other bytes, or too many
    };

    Mirror(const std::filesystem::path& folder, std::filesystem::path target, Descriptor locked, Warn warn);
    /// None: there is no state, or it is damaged. `unsupported`: a later release has written it.
    [[nodiscard]] Result<std::optional<State>> load();
    [[nodiscard]] Result<void> save();
    [[nodiscard]] ReadResult<bool> has_same_history();
    /// Moves all files of the copy into a new folder, and forgets the state.
    [[nodiscard]] Result<void> set_aside(std::string_view why);
    /// @param end  offset of the output up to which it is durable
    [[nodiscard]] Result<Copied> copy_files(std::uint64_t end);
    /// Compares the file `name` of the copy with file `number` of the output, and appends what it lacks.
    /// @param right  bytes that need no comparison; it grows with the copy
    [[nodiscard]] Result<Copied> copy_file(std::uint64_t number, const std::string& name, std::uint64_t end,
                                           std::uint64_t& right);
    /// Gives output.txt its number, or removes it if the data folder no longer has that file.
    [[nodiscard]] Result<void> rotate();
    [[nodiscard]] Result<void> remove_before(std::uint64_t oldest);
    [[nodiscard]] Result<void> sync(const std::string& name);

    FolderReader reader_;
    std::filesystem::path path_;
    Descriptor target_;
    Warn warn_;
    FileSystem files_;
    std::optional<State> state_;  ///< none: nothing in the target is known to be ours
    std::uint64_t saved_bytes_ = 0;
    std::uint64_t oldest_ = 0;    ///< the copy has no file before this one
    std::uint64_t complete_ = 0;  ///< rotated files up to this one were seen to be complete since the start
    std::uint64_t budget_ = 0;    ///< bytes that this update may still copy
};

}  // namespace anel::command
