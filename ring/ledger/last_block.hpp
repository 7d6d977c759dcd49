// Protects the block of the output in which a checkpoint ends.
//
// New text is appended to that block, so the kernel writes it again after the journal has been trimmed. If that write
// fails on f2fs, which writes out of place, the block's older bytes are lost too. `.anel/tail/<offset>` therefore has a
// copy of them. For example, a checkpoint ends at byte 10,000, and `.anel/tail/10000` has bytes 8,192 to 10,000.
//
// A copy is used only if it matches the checkpoint's tail hash, so a missing, stale or damaged one does no harm.
#pragma once

#include "ring/ledger/journal/checkpoint_file.hpp"
#include "ring/ledger/output/output_writer.hpp"

namespace anel {

/// All functions can fail like those of OutputReader.
class LastBlockReader {
public:
    /// Without a checkpoint, the block is empty.
    LastBlockReader(const Folders& folders, const OutputReader& output, const std::optional<CheckpointMark>& mark);
    /// Returns the output offset at which the block begins.
    [[nodiscard]] std::uint64_t begin() const { return begin_; }
    /// Whether LastBlock::restore_if_lost() would rewrite the block.
    Result<bool> is_lost(OutputFormat format) const;

protected:
    /// Returns the bytes that the output has in this range, or none if they cannot be read.
    Result<Bytes> read(std::uint64_t begin, std::uint64_t end) const;
    /// Whether the checkpoint's tail hash confirms these bytes.
    Result<bool> is_intact(BytesView block) const;
    /// Returns the saved copy, if it is intact.
    Result<std::optional<Bytes>> load() const;
    /// Returns the saved copy if a failed write has left `found` in its place, but not after an edit.
    Result<std::optional<Bytes>> replacement_for(BytesView found, OutputFormat format) const;

    const Folders& folders_;
    const OutputReader& reader_;
    std::uint64_t hashed_from_ = 0;  ///< where the tail hash begins
    std::uint64_t begin_ = 0;
    std::uint64_t end_ = 0;
    std::uint64_t hash_ = 0;
};

/// All functions can fail like those of OutputWriter.
class LastBlock : public LastBlockReader {
public:
    LastBlock(const Folders& folders, OutputWriter& output, const std::optional<CheckpointMark>& mark)
        : LastBlockReader{folders, output, mark}, output_{output} {}

    /// Makes a durable copy of the block, unless there is one or the output no longer has it. May fail with `disk_full`.
    /// Also fails like make_folder().
    Result<void> save();
    /// Deletes the copies that belong to earlier checkpoints.
    Result<void> trim_older();

    /// Rewrites the block from its copy if a failed write has destroyed it, but leaves an edit for the caller to report.
    /// Returns true if the output now matches the checkpoint's tail hash.
    Result<bool> restore_if_lost(OutputFormat format);
    /// Whether the disk has the same bytes as the page cache.
    Result<bool> is_stored() const;
    /// Drops the output's cached pages (see drop_cache()) without losing the block. The caller must then rewrite the
    /// text after the checkpoint.
    Result<void> drop_output_cache();

private:
    OutputWriter& output_;
};

}  // namespace anel
