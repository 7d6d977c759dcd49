// The only way into a data folder. The caller says what it intends to do, and the table in data_folder.cpp decides
// whether a folder of this kind allows that, and with which lock.
#pragma once

#include <cstdint>
#include <filesystem>
#include <string>
#include <string_view>

#include "common/files/data_folder/folders.hpp"

namespace anel {

enum class FolderKind : std::uint8_t {
    empty,       ///< has no ledger, though it may have keys, text or the remains of one
    live,        ///< has the ledger of a ring on one machine
    replica,     ///< follows a replicated log, or was restored to do so
    backup,      ///< was written by `anel backup`
    moved,       ///< was closed by `anel migrate`, and gets no more messages
    unfinished,  ///< is being filled by a backup, a restore or a migration, which may have been interrupted
    mirror,      ///< has only the text that `anel mirror` has copied
    excerpt,     ///< has only rotated files
    earlier,     ///< has a ledger of an earlier format
};

enum class Intent : std::uint8_t {
    enter,    ///< work on the folder's own entries. `.anel` stays closed, because a share cannot rename an open folder
    inspect,  ///< look at the ledger's files, whatever they are
    fill,     ///< like `enter`, in a folder that must be fit for a node
    read,     ///< read messages, keys or settings
    commit,   ///< store or remove the cursor of a named reader
    back_up,  ///< copy the ledger into a backup
    update,   ///< like `enter`, in the target of an incremental backup
    restore,  ///< copy a backup into a new data folder
    migrate,  ///< copy the ledger to other machines, and close it
    run,      ///< run a node on one machine
    replicate,  ///< run a node with ANEL_LEDGER
    add_key,    ///< like `configure`, in a folder that must be fit for a node
    configure,  ///< change keys or settings
    prune,
    erase,
    heal,     ///< repair older text from another copy
    repair,   ///< repair the output from the journal
    adopt,    ///< begin a new ledger that continues the text
    salvage,  ///< like `adopt`, in a copy that the caller has made or checked
    replace,  ///< set the log aside for a restored one
    reset,
};

/// A dry run gets the same answer as the real one, but needs neither write access nor an exclusive lock.
enum class Run : bool { real, dry };

/// The command that fills an unfinished folder.
enum class Filler : std::uint8_t {
    backup,
    restore,
    migration,
    replacement,  ///< a restore, while it swaps the folder's earlier files for the restored ones
};

/// The file in `.anel` that makes a copy a backup. It lists the backup's contents.
inline constexpr const char* backup_contents_name = "backup";
/// The file in which `anel mirror` keeps its position.
inline constexpr const char* mirror_state_name = ".anel-mirror";
/// The file that says when the nodes have last written missing text again. It outlasts an adoption.
inline constexpr const char* healed_name = ".anel.healed";

/// An open data folder, which holds its lock as long as a copy of it exists. Its kind is that of the last open(), reload()
/// or make_ledger_folders().
///
/// All functions can fail with `io_failed`. Those that change the folder are durable and idempotent, and can also fail
/// with `disk_full` or `sync_failed`.
class DataFolder : public Folders {
public:
    /// Switches to the folder's owner (privilege.hpp). Fails like allows(), with `folder_unusable` if the folder is
    /// missing, unfit or locked, or with `unsupported` if a later release wrote it.
    static Result<DataFolder> open(const std::filesystem::path& path, Intent intent, Run run = Run::real);
    /// Opens `.anel` and its subfolders anew, as far as they exist.
    Result<void> reload();
    /// Like reload(), but first creates those that are missing. Also fails like make_folder().
    /// @param name  a ledger that is being built, to use instead of `.anel`
    Result<void> make_ledger_folders(const char* name = ledger_folder);

    [[nodiscard]] FolderKind kind() const { return kind_; }
    [[nodiscard]] bool has_ledger() const { return has_ledger_; }
    /// Whether the files are those of a backup. That stays true while it is restored, and after it is migrated.
    [[nodiscard]] bool has_backup_files() const { return has_backup_files_; }
    /// Whether the rounds come from a replicated log. That stays true after a migration, but not in a backup.
    [[nodiscard]] bool is_replicated() const { return is_replicated_; }
    /// Whether the folder is moved or unfinished.
    [[nodiscard]] bool is_closed() const { return kind_ == FolderKind::moved || kind_ == FolderKind::unfinished; }

    /// Fails with refusal() if the table says so, or like check_no_remains().
    Result<void> allows(Intent intent) const;
    /// Says why this kind of folder does not suit the intent, and what to do. The code is `folder_unusable`, except for
    /// an earlier format (`unsupported`), and for a node on a backup (`modified_externally`).
    [[nodiscard]] std::unexpected<Error> refusal(Intent intent) const;
    /// Returns what a user must be told although the intent is allowed, or an empty string.
    [[nodiscard]] std::string notice(Intent intent) const;
    /// Returns `hint.for_replica` if a replica has one, and `hint` otherwise.
    [[nodiscard]] Hint suited(Hint hint) const;

    // An unfinished folder.

    Result<void> begin_filling(Filler filler) const;
    /// Keeps other commands from filling the folder while the result is open. Fails with `folder_unusable` if one is.
    Result<File> lock_filling() const;
    Result<bool> is_filled_by(Filler filler) const;
    Result<void> finish_filling() const;
    /// Whether this entry of a folder is what makes it unfinished.
    [[nodiscard]] static bool marks_filling(std::string_view name);

    // A migration. For example, `anel migrate old a b` closes `old`, and makes `a` the founder and `b` a newcomer. The node
    // on `a` creates the replicated log, while the one on `b` waits. Then both are members.

    enum class Role : std::uint8_t { member, newcomer, founder };
    /// Makes the folder a replica.
    Result<void> join_log(Role role = Role::member) const;
    /// Only for a replica.
    Result<Role> role() const;
    /// @param copies  identifies the folders that continue this one
    Result<void> close(std::string_view copies = {}) const;
    Result<bool> was_moved_to(std::string_view copies) const;
    /// Takes only one system call, for readers that follow a folder.
    [[nodiscard]] static bool was_moved(const std::filesystem::path& path);

private:
    Result<void> find_kind(const char* ledger_name);

    FolderKind kind_ = FolderKind::empty;
    bool has_ledger_ = false;
    bool has_backup_files_ = false;
    bool is_replicated_ = false;
};

}  // namespace anel
