// `.anel/readers/<name>` stores the committed cursor of a named reader (docs/guides/retention.md).
//
// The file is created atomically with link(), and the cursor is a memory-mapped counter that only a rewind decreases. A
// delayed commit therefore cannot move the cursor back or recreate a deleted reader. Commits also work on a full disk.
// The counter is synced only by a rewind and when retention runs, so a power cut may undo recent commits and cause
// messages to be delivered again.
//
// Each incremental backup has such a file too, called its hold (store/backup/hold.hpp). It also counts rounds,
// because an update needs even those without messages.
//
// All functions can fail with `io_failed`, and those that access a cursor fail like MappedPage::map(). Those that write
// or sync can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "anel/ids.hpp"
#include "common/files/data_folder/folders.hpp"
#include "ring/ledger/output/output_file.hpp"

namespace anel {

/// The default reader name for `anel sign`. Any reader whose name starts with this prefix is assumed to be a signer. A
/// node warns when a reader with this prefix falls behind. docs/reference/audit.md documents the convention.
inline constexpr std::string_view signer_name_prefix = "signer";

namespace limits {

inline constexpr std::size_t reader_names_max = 128;        ///< per data folder
inline constexpr std::size_t reader_names_feed_max = 64;    ///< feed clients cannot add readers once this many exist
inline constexpr std::size_t reader_names_of_key_max = 16;  ///< per client key

}  // namespace limits

struct ReaderName {
    std::string name;
    Sequence committed_to;         ///< the last message handled, or 0 if the file is truncated
    std::string key;               ///< the name of the key that created this reader, if any
    std::string backup{};          ///< in a hold, the path of the backup
    Round round{};                 ///< in a hold, the backup's last round
    std::uint64_t generation = 0;  ///< see CommitCursor

    [[nodiscard]] bool is_hold() const { return !backup.empty(); }
    /// Whether this reader still needs something from before the given output file.
    [[nodiscard]] bool needs_files_before(const OutputFile& file) const {
        return is_hold() ? round.value < file.base_round : committed_to < file.base_sequence;
    }
    /// Returns the number of unhandled messages up to `end`.
    [[nodiscard]] std::uint64_t behind(Sequence end) const {
        return end > committed_to ? end.value - committed_to.value : 0;
    }
};

// All these functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.

/// Returns all readers, sorted by name.
Result<std::vector<ReaderName>> list_readers(const Folders& folders);
/// Like list_readers(), but also makes the returned names and cursors durable.
Result<std::vector<ReaderName>> list_durable_readers(const Folders& folders);
/// Returns nullopt if the reader does not exist. Here and below, `name` must have passed check_reader_name().
Result<std::optional<ReaderName>> find_reader(const Folders& folders, const std::string& name);
/// Durably creates a reader. Does nothing if it already exists.
/// Also fails like make_folder().
Result<void> make_reader(const Folders& folders, const ReaderName& reader);
/// Syncs the `readers` folder, so that newly created readers survive a power cut. Does not sync their cursors.
Result<void> sync_reader_names(const Folders& folders);
/// Advances a committed cursor. Returns its new value, or nullopt if the reader does not exist.
/// Also fails with `modified_externally` if the reader's file is damaged.
/// @param round  only for a hold
Result<std::optional<Sequence>> raise_reader(const Folders& folders, const std::string& name, Sequence committed_to,
                                             Round round = {});
/// Raises the generation, and returns its new value, or 0 if the reader does not exist. Fails like raise_reader().
Result<std::uint64_t> raise_generation(const Folders& folders, const std::string& name, std::uint64_t generation);
/// Durably moves a committed cursor back, unless it is there already. Returns and fails like raise_reader().
Result<std::optional<Sequence>> lower_reader(const Folders& folders, const std::string& name, Sequence committed_to);
/// Durably deletes a reader. Returns false if it did not exist.
Result<bool> remove_reader(const Folders& folders, const std::string& name);
/// Copies all named readers to another ledger and syncs them. `end` is that ledger's last message, and any cursor
/// beyond it is moved back to `end`.
/// Also fails like make_folder().
/// @param with_holds  whether the backups of `from` will be updated from `to`
Result<void> copy_readers(const Folders& from, const Folders& to, Sequence end, bool with_holds = false);

}  // namespace anel
