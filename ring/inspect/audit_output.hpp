// The part of an audit that checks the output: recent text against the journal's records, older text against checksums.
#pragma once

#include "ring/inspect/progress.hpp"
#include "ring/ledger/disk/byte_range.hpp"
#include "ring/ledger/journal/checkpoint_file.hpp"
#include "ring/ledger/output/block_sums.hpp"
#include "ring/ledger/output/output.hpp"

namespace anel {

/// What the checksums show about text that is older than the journal.
struct BlocksAudit {
    std::vector<ByteRange> faults;          ///< text that differs from what was written, in whole MiB
    std::optional<std::uint64_t> sums_end;  ///< the checksums end at this byte, which is too early
};

/// Text as the records have it. It replaces what output.txt has when the checksum of a whole MiB is computed.
struct Overlay {
    std::uint64_t begin = 0;
    Bytes bytes;

    /// Appends text that continues it, up to the end of its MiB.
    void extend(BytesView text, std::uint64_t offset) {
        if (offset != begin + bytes.size()) return;
        const std::uint64_t room = block_bytes - begin % block_bytes - bytes.size();
        const auto part = text.first(std::min<std::uint64_t>(text.size(), room));
        bytes.insert(bytes.end(), part.begin(), part.end());
    }
};

/// Which files of the output exist. The oldest may be missing, but none between others.
struct SeriesAudit {
    std::uint64_t files = 1;
    std::uint64_t archives = 0;
    std::uint64_t archives_without_table = 0;
    std::uint64_t removed_files = 0;
    std::uint64_t removed_bytes = 0;
    std::optional<std::string> missing;  ///< a file between others is missing: which one, and what to do
    std::optional<std::string> longer;   ///< a finished file has more than the ring wrote
};

class OutputAudit {
public:
    explicit OutputAudit(Output& output)
        : output_{output}, read_{[&output](auto into, auto at) { return output.read(into, at); }} {}
    [[nodiscard]] Output& file() const { return output_; }

    /// Compares the output at `offset` with `text`: the range from the first byte that differs to the last; none: all
    /// agree, or their file is removed.
    [[nodiscard]] Result<std::optional<ByteRange>> difference(std::string_view text, std::uint64_t offset);
    /// Whether the output has other bytes where `text` belongs. Missing bytes and zeros do not count: a write that is
    /// not finished, or a power cut, leaves those.
    [[nodiscard]] Result<bool> contradicts(std::string_view text, std::uint64_t offset) const;

    [[nodiscard]] Result<SeriesAudit> check_series() const;
    /// Compares each MiB that the checkpoint covers with its checksum, except for text in files that were removed.
    [[nodiscard]] Result<BlocksAudit> check_blocks(FileSystem& files, const Folders& folders,
                                                   const CheckpointMark& mark, const Overlay& overlay,
                                                   const Progress& progress);

private:
    /// The checksum of the part of a MiB that was in removed files; none: that MiB cannot be checked.
    [[nodiscard]] Result<std::optional<std::uint32_t>> front_crc(FileSystem& files, const Folders& folders,
                                                                 std::uint64_t begin);
    /// CRC32C of a part of output.txt, after a part with the checksum `crc`; none: it is shorter.
    [[nodiscard]] Result<std::optional<std::uint32_t>> crc_of(const ByteRange& range, const Overlay& overlay,
                                                              std::uint32_t crc);
    Output& output_;
    ReadAt read_;
    ReadAhead ahead_;
    Bytes part_;
};

}  // namespace anel
