// Mirrors the output files to a folder that cannot hold a ledger, such as one that a Mac shares with its containers.
#pragma once

#include <filesystem>
#include <functional>
#include <map>
#include <set>

#include "store/read/folder_reader.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

/// The mirror contains the durable text of the output files, uncompressed and under the same names. Mirrored text is
/// overwritten only to erase a message. If it does not match the ledger, the files are moved to a new subfolder.
///
/// A round is copied only if it matches its checksum. The copy of a damaged file ends before the damage, until the file
/// is repaired.
///
/// The process can be killed at any time. Only one process can use a target at a time.
class Mirror {
public:
    using Warn = std::function<void(const std::string&)>;
    /// Creates the target if necessary, but not its parents. Fails with `bad_configuration` if the target is not
    /// writable, is a data folder, or is used by another mirror.
    /// Also fails with `io_failed`, with `unsupported` if a later release wrote the target, or like
    /// add_target_folder().
    static Result<std::unique_ptr<Mirror>> open(const std::filesystem::path& folder,
                                                const std::filesystem::path& target, Warn warn);

    /// Copies up to 64 MiB of new text, and returns whether the mirror is up to date. Safe to retry after an error.
    /// Fails like FolderReader::read(), with `no_ledger` until a node has recovered the output, or with `unreadable` if
    /// the target cannot be written. It fails with `damaged` only after it has copied everything else.
    ReadResult<bool> update();
    /// Fails with `bad_configuration` if the target was deleted or has become a data folder. This error is permanent.
    /// Also fails with `io_failed`.
    Result<void> check_target() const;

private:
    /// The contents of the state file. It is saved periodically, so that a restart need not compare everything.
    struct State {
        Cursor cursor;            ///< used to detect that the ledger was replaced or rolled back
        std::uint64_t file = 0;   ///< the file number of the mirror's output.txt
        std::uint64_t bytes = 0;  ///< how many bytes of that file are known to match the source
    };
    enum class Copied {
        all,
        some,     ///< the rest has to wait for the next update
        differs,  ///< the mirrored file differs or is too long
        damaged,  ///< the rest of the source cannot be copied; see `damage_`
    };

    Mirror(const std::filesystem::path& folder, std::filesystem::path target, Folder locked, Warn warn);
    /// Returns nullopt if the state is missing or damaged. Fails with `unsupported` if a later release wrote it.
    Result<std::optional<State>> load();
    Result<void> save();
    /// Adds the target to the data folder's list of copies, unless that folder is read-only.
    void list_target(LedgerId ledger);
    ReadResult<bool> has_same_history();
    /// Moves all mirrored files to a new folder, and resets the state.
    Result<void> set_aside(std::string_view why);
    /// Erases what the data folder has listed as erased since the last call.
    Result<void> follow_erasures();
    /// Checks and completes the rotated files that the target should already have. Never returns `damaged`.
    /// @param end  the end offset of the durable output
    Result<Copied> finish_rotated(std::uint64_t end);
    /// Never returns `damaged`.
    Result<Copied> copy_files(std::uint64_t end);
    /// Compares the mirrored file `name` with output file `number`, and appends any missing text.
    /// @param right  how many bytes are already known to match; updated as text is compared or copied
    Result<Copied> copy_file(std::uint64_t number, const std::string& name, std::uint64_t end, std::uint64_t& right);
    /// Renames output.txt to its rotated name, or deletes it if the data folder no longer contains that file.
    Result<void> rotate();
    Result<void> remove_before(std::uint64_t oldest);
    Result<void> sync_output() const;

    FolderReader reader_;
    std::filesystem::path path_;
    Folder target_;
    Warn warn_;
    std::optional<State> state_;  ///< unset if the target has no valid state file for this ledger
    LedgerId listed_in_;          ///< the ledger to whose list of copies the target was added
    ErasedList listed_;
    SequenceSet erased_;  ///< what the target has erased of that list
    bool is_list_followed_ = true;
    std::uint64_t saved_bytes_ = 0;
    std::uint64_t oldest_ = 0;  ///< the mirror contains no files before this one
    std::uint64_t queued_ = 0;  ///< rotated files up to this one have been added to `unfinished_` since startup
    /// The rotated files that are not known to be complete, each with the number of bytes that are known to match.
    std::map<std::uint64_t, std::uint64_t> unfinished_;
    std::set<std::uint64_t> unreadable_;  ///< the output offsets at which a copy has stopped
    std::string damage_;                  ///< describes the first damage that this update has met
    std::uint64_t budget_ = 0;            ///< bytes that this update may still copy
    std::set<std::uint64_t> gaps_;        ///< the missing files of which we have warned
};

}  // namespace anel
