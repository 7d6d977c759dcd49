// Searches a data folder one chunk at a time. The word indexes rule out most archived rounds. The rest are read, verified
// and filtered, so corruption goes unnoticed only in rounds that an index lets us skip.
#pragma once

#include <deque>

#include "common/base/instant.hpp"
#include "store/search/message_filter.hpp"

namespace anel {

/// Smaller chunks waste time, because zstd frames at chunk boundaries are decompressed twice. Larger chunks use more
/// memory.
inline constexpr std::uint64_t search_chunk_bytes = 4 << 20;

/// Matches that own their text.
class MatchList : public Matches {
public:
    MatchList(const Cursor& cursor, Sequence durable) : Matches{.next = cursor, .end = durable} {}
    MatchList(MatchList&&) noexcept = default;
    MatchList& operator=(MatchList&&) noexcept = default;
    ~MatchList() = default;

    /// Appends a copy of the part.
    void add(RoundText part);
    /// The total size of the parts' text.
    [[nodiscard]] std::size_t bytes() const { return bytes_; }

    bool has_only_matches = true;  ///< false if a part may be a round that cannot be parsed

private:
    std::deque<std::string> texts_;
    std::size_t bytes_ = 0;
};

/// The messages after `scan_from`, up to `end`.
struct SearchChunk {
    Cursor scan_from;
    Cursor end;
};

/// Decides which messages a search has to read. Not thread-safe.
class ChunkPlanner {
public:
    /// @param reader  must outlive this object
    explicit ChunkPlanner(FolderReader& reader) : reader_{reader} {}

    /// Returns the next chunk after `begin`. Nothing between `begin` and the start of the chunk can match. Fails like
    /// FolderReader::read(), or if the round index is incomplete. The caller should then read at `begin` instead.
    /// @param last  the durable message at which the search ends
    ReadResult<SearchChunk> plan(const Cursor& begin, Sequence last, const WordQuery& query);
    /// Forgets what was read from the last word index.
    void close() { indexed_ = {}; }

private:
    struct Indexed {
        std::uint64_t file = 0;
        std::optional<std::uint64_t> bytes;  ///< the size of the file's text, if it was readable
        WordQuery query;
        std::vector<WordBlock> blocks;  ///< empty if the file has no usable index
    };

    /// Advances the cursor past blocks that cannot match. Returns the sequence number at which the next run of possibly
    /// matching blocks ends.
    [[nodiscard]] Sequence skip_blocks(Cursor& cursor, Sequence last, const WordQuery& query);
    [[nodiscard]] std::span<const WordBlock> blocks_of(const OutputFile& file, const WordQuery& query);

    FolderReader& reader_;
    Indexed indexed_;  ///< the most recently searched file
};

/// A scan stops early when it reaches either limit, but always makes some progress.
struct ScanLimits {
    std::size_t bytes = SIZE_MAX;  ///< of matching text, rounded up to a whole message
    Instant deadline = Instant::max();
};

/// Appends the chunk's matching messages to `found`, and advances `found.next` past everything that was examined. Fails
/// like FolderReader::read(), and then leaves the matches before the error in `found`.
ReadResult<void> scan_chunk(FolderReader& reader, MessageFilter& filter, const SearchChunk& chunk, MatchList& found,
                            const ScanLimits& limits = {});

}  // namespace anel
