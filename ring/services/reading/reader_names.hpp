// `.anel/readers/<name>`: the committed cursor of a named reader (docs/guides/RETENTION.md).
//
// The file gets its name by a link, and its cursor is a mapped word that is only raised. So a process that was frozen
// can neither move a reader back nor bring back a name that was removed, and a reader can go on while the disk is full.
// Only retention syncs the word. After a power cut a cursor may be older, and messages are delivered again.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "ring/os/folder.hpp"

namespace anel {

/// The namespace of signers, and the default reader name of `anel sign`. A node warns when a reader with this prefix
/// falls behind. docs/reference/audit.md documents the convention, and 1.x keeps it.
inline constexpr std::string_view signer_name_prefix = "signer";

namespace limits {

inline constexpr std::size_t reader_names_max = 128;        ///< in one folder
inline constexpr std::size_t reader_names_feed_max = 64;    ///< at this many, a feed makes no more
inline constexpr std::size_t reader_names_of_key_max = 16;  ///< that one key may make

}  // namespace limits

struct ReaderName {
    std::string name;
    Sequence committed_to;  ///< the last message that it has handled. A file that was cut counts as 0
    std::string key;        ///< the name of the key with which it was made; empty: none
    /// How many messages up to `end` it has not handled.
    [[nodiscard]] std::uint64_t behind(Sequence end) const {
        return end > committed_to ? end.value - committed_to.value : 0;
    }
};

// All of these fail with `io_failed`, and those that write with `disk_full` or `sync_failed`, too.

/// Sorted by name.
[[nodiscard]] Result<std::vector<ReaderName>> list_readers(FileSystem& files, const Folders& folders);
/// The same, after the names and the cursors that it returns were made durable.
[[nodiscard]] Result<std::vector<ReaderName>> list_durable_readers(FileSystem& files, const Folders& folders);
/// @param name  has passed check_reader_name(), as for those below   @return none: there is no such reader
[[nodiscard]] Result<std::optional<ReaderName>> find_reader(FileSystem& files, const Folders& folders,
                                                            const std::string& name);
/// Makes a name, durably. If it is there already, nothing changes.
[[nodiscard]] Result<void> make_reader(FileSystem& files, const Folders& folders, const ReaderName& reader);
/// Makes durable which names there are, but not their cursors.
[[nodiscard]] Result<void> sync_reader_names(FileSystem& files, const Folders& folders);
/// Raises a committed cursor. @return its value now; none: there is no such reader
[[nodiscard]] Result<std::optional<Sequence>> raise_reader(FileSystem& files, const Folders& folders,
                                                           const std::string& name, Sequence committed_to);
/// Removes a name, durably. @return false: there was none
[[nodiscard]] Result<bool> remove_reader(FileSystem& files, const Folders& folders, const std::string& name);
/// Gives another ledger the same names, durably. That one ends with `end`, so no cursor there is beyond it.
[[nodiscard]] Result<void> copy_readers(FileSystem& files, const Folders& from, const Folders& to, Sequence end);

}  // namespace anel
