// `.anel/ledger` stores the ledger's immutable identity and the number of its newest segment.
#pragma once

#include <algorithm>
#include <array>
#include <optional>

#include "common/files/data_folder/folders.hpp"
#include "common/files/io/mapped_page.hpp"
#include "ring/core/config.hpp"

namespace anel {

/// An earlier ledger that `anel repair --adopt` replaced.
struct Ancestor {
    LedgerId id;    ///< 0 marks an unused entry
    Sequence left;  ///< the last message that was carried over into the replacement ledger
};

/// The on-disk layout matches this struct.
struct LedgerIdentity {
    LedgerId id;
    OutputFormat format = OutputFormat::classic;
    std::uint32_t unused = 0;
    FileIdentity output;              ///< identifies the first output file
    FileIdentity file;                ///< identifies `.anel/ledger` itself, so that a copy can be detected
    std::uint64_t adopted_bytes = 0;  ///< the size of output.txt when the ledger was created
    std::uint64_t base_offset = 0;    ///< the offset of the first round, on a new line after any existing text
    /// The number of bytes at the start of the output that Anel did not write. This text has no sequence numbers.
    std::uint64_t unnumbered_bytes = 0;
    std::array<Ancestor, 16> ancestors{};  ///< the most recent ancestors, starting with the parent

    /// Returns the last message inherited from `ancestor`, or nullopt if it is not a known ancestor.
    [[nodiscard]] std::optional<Sequence> left(LedgerId ancestor) const {
        const auto found = std::ranges::find(ancestors, ancestor, &Ancestor::id);
        if (found == ancestors.end()) return std::nullopt;
        return std::ranges::min_element(ancestors.begin(), found + 1, {}, &Ancestor::left)->left;
    }
};

/// The open ledger file. Its first page is memory-mapped and holds the number of the newest segment.
class LedgerFile {
public:
    static constexpr std::size_t named_segment_counter = 0;

    /// Returns nullopt if the file does not exist. Fails with `ledger_damaged`, with `io_failed`, or like
    /// check_folder_version().
    static Result<std::optional<LedgerFile>> open(const Folders& folders, bool writable);

    /// Returns the id of the ledger in an open `.anel`, or nullopt if the file is missing, unreadable, damaged or a link.
    [[nodiscard]] static std::optional<LedgerId> id_at(const Folder& anel);

    /// Creates and syncs the file. Returns false if another node created it first.
    /// Fails with `disk_full`, `io_failed` or `sync_failed`.
    static Result<bool> create(const Folders& folders, const LedgerIdentity& identity);
    /// Like create(), but replaces the existing file. No node may be running.
    /// Fails like create().
    static Result<void> replace(const Folders& folders, const LedgerIdentity& identity);

    /// Stands in for a damaged file. Only identity() may be called on the result.
    [[nodiscard]] static LedgerFile in_memory(const LedgerIdentity& identity) {
        LedgerFile file;
        file.identity_ = identity;
        return file;
    }

    [[nodiscard]] const LedgerIdentity& identity() const { return identity_; }
    [[nodiscard]] const File& handle() const { return handle_; }
    /// Returns the file's current identity. This differs from identity().file if the file is a copy.
    [[nodiscard]] const FileIdentity& present() const { return present_; }
    /// Fails with `modified_externally` if the file was deleted or replaced.
    Result<void> check_name(const Folders& folders) const;

    /// Returns the highest segment number known to have been added to the journal. If the journal ends before that
    /// segment, another program has deleted files from it. After a power cut, the value may be too low but never too
    /// high.
    [[nodiscard]] SegmentNumber named_segment() const;
    void raise_named_segment(SegmentNumber number);

    /// Wakes readers that are waiting for new rounds (see RoundWatch). Thread-safe and non-blocking.
    void wake_readers() const;

private:
    File handle_;
    MappedPage counters_;
    LedgerIdentity identity_;
    FileIdentity present_;
};

}  // namespace anel
