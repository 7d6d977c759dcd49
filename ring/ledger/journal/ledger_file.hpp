// `.anel/ledger`: what never changes in the life of a ledger, and the number of its newest segment.
#pragma once

#include <algorithm>
#include <array>
#include <optional>

#include "ring/core/config.hpp"
#include "ring/os/folder.hpp"
#include "ring/os/mapped_page.hpp"

namespace anel {

/// A ledger that `anel repair --adopt` has continued.
struct Ancestor {
    LedgerId id;    ///< 0: there is none
    Sequence left;  ///< its last message that the next ledger took over
};

/// It has the same layout in the file as in memory.
struct LedgerIdentity {
    LedgerId id;
    OutputFormat format = OutputFormat::classic;
    std::uint32_t unused = 0;
    FileIdentity output;                   ///< output.txt, when the ledger was made
    FileIdentity file;                     ///< `.anel/ledger` itself: a copy is another file
    std::uint64_t adopted_bytes = 0;       ///< text that was in output.txt before the ledger was made
    std::uint64_t base_offset = 0;         ///< where the first round begins: after that text and a line feed
    std::uint64_t unnumbered_bytes = 0;    ///< the part of the adopted text that no round wrote, so it has no sequences
    std::array<Ancestor, 16> ancestors{};  ///< the parent first. Older ones are forgotten

    /// The last message that this ledger has of that one; none: it is no ancestor that is remembered.
    [[nodiscard]] std::optional<Sequence> left(LedgerId ancestor) const {
        const auto found = std::ranges::find(ancestors, ancestor, &Ancestor::id);
        return found == ancestors.end() ? std::nullopt : std::optional{found->left};
    }
};

/// The file, open and mapped. The first word of its first page is the number of the newest segment.
class LedgerFile {
public:
    static constexpr std::size_t named_segment_word = 0;

    /// None: there is no such file. `unsupported` if another version of this program made it, `ledger_damaged`.
    [[nodiscard]] static Result<std::optional<LedgerFile>> open(FileSystem& files, const Folders& folders,
                                                                bool writable);

    /// Makes the file, durably. False: another node made one first, and that one will do.
    [[nodiscard]] static Result<bool> create(FileSystem& files, const Folders& folders, const LedgerIdentity& identity);

    [[nodiscard]] const LedgerIdentity& identity() const { return identity_; }
    [[nodiscard]] int fd() const { return fd_.get(); }
    /// Which file this is. identity().file says which one it was when it was made, so the two differ in a copy.
    [[nodiscard]] const FileIdentity& present() const { return present_; }
    /// `modified_externally` if the file was removed or replaced.
    [[nodiscard]] Result<void> check_name(const Folders& folders) const;

    /// A segment with this number exists, or did: if neither it nor a higher one is there, somebody removed it. After a
    /// power cut the word may be too low, never too high.
    [[nodiscard]] SegmentNumber named_segment() const;
    void raise_named_segment(SegmentNumber number);

    /// Wakes those who wait for more rounds (ring/services/reading/round_watch.hpp). It never waits, and any thread may call it.
    void wake_readers() const;

private:
    Descriptor fd_;
    MappedPage words_;
    LedgerIdentity identity_;
    FileIdentity present_;
};

}  // namespace anel
