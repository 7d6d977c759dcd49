// The reader of messages. `anel read`, `watch`, `export` and the feed get all their messages from here.
//
// It gives only what is durable, and checks the text of each round against the checksum of its record. Whatever is
// missing or changed is an error that names the sequences; nothing is passed over. Without a name it only reads, so the
// folder may be mounted read-only. The ring may be running or not.
#pragma once

#include "common/reading/source.hpp"
#include "ring/services/reading/durable_rounds.hpp"

namespace anel {

/// The error for a cursor with a hash that lies beyond the true end of the ledger.
[[nodiscard]] ReadError ends_before(const Cursor& cursor, Sequence end);

/// The caller that uses a reader's name.
struct NameUser {
    bool is_at_feed = false;  ///< else it has the folder itself
    std::string key{};        ///< the name of its key; empty: it needs none, and may use any name
};

/// For one thread. It opens the folder at the first call, and again if the folder was restored or adopted.
class FolderReader {
public:
    explicit FolderReader(std::filesystem::path folder, Reach reach = Reach::durable)
        : folder_{std::move(folder)}, reach_{reach} {}

    /// Takes in what has become durable. It goes by the records when it opens the folder, then once a second, and
    /// whenever the words do not reach `needed`.
    [[nodiscard]] ReadResult<void> refresh(Sequence needed = {});
    /// Refreshes, and then searches.
    [[nodiscard]] ReadResult<Bounds> find(const Search& search);
    /// As MessageSource::read(), but it does not wait, and gives what was durable at the last refresh. The batch ends
    /// with a whole round, however large that is.
    [[nodiscard]] ReadResult<ReadBatch> read(const Cursor& cursor, std::size_t bytes);
    /// Refreshes, and then does as MessageSource::commit_cursor(). Only this call writes to the folder.
    [[nodiscard]] ReadResult<CommittedCursor> commit_cursor(const CommitCursor& request, const NameUser& user = {});
    /// Closes all files, because removed ones take space while they are open. The next call opens the folder again.
    void close() { rounds_.reset(); }
    /// Whether the ring may run under another kernel, which shares the folder with ours.
    [[nodiscard]] bool is_remote() const { return remote_boot_ || is_on_share(folder_); }

    // As of the last refresh, which must have succeeded:
    [[nodiscard]] const LedgerIdentity& identity() const { return rounds_->ledger().file.identity(); }
    [[nodiscard]] Sequence end() const { return rounds_->last_sequence(); }
    [[nodiscard]] Round last_round() const { return rounds_->last_round(); }
    /// As DurableRounds::text_end().
    [[nodiscard]] Result<std::optional<std::uint64_t>> text_end() { return rounds_->text_end(); }
    /// As in DurableRounds.
    [[nodiscard]] Result<void> make_durable_here() { return rounds_->make_durable_here(); }
    [[nodiscard]] const Manifest& manifest() const { return rounds_->output().manifest(); }
    [[nodiscard]] const Folders& folders() const { return rounds_->ledger().folders; }
    /// The bytes of its files, unchecked.
    [[nodiscard]] const OutputReader& output() const { return rounds_->output(); }
    /// The entry of the round with this durable message; none: the index does not have it.
    [[nodiscard]] Result<std::optional<IndexEntry>> round_of(Sequence sequence);
    /// The last message of the rounds that begin with the one of `first`, and have about `bytes` of text in one file.
    [[nodiscard]] Result<Sequence> end_of_chunk(Sequence first, std::uint64_t bytes);
    /// As in search.hpp.
    [[nodiscard]] Result<std::optional<Round>> first_round_out_of_order();

private:
    [[nodiscard]] ReadResult<ReadBatch> read_after(const Cursor& cursor, std::size_t bytes);
    /// Checks that the ledger contains the cursor. @return it, with its ledger and hash as far as they are known
    [[nodiscard]] ReadResult<Cursor> check(const Cursor& cursor);
    [[nodiscard]] const OutputFile& file_of(Sequence sequence) const { return manifest().with_sequence(sequence); }
    /// Reads into `loaded_` the round `first` and those after it, until they have `bytes` or one of them is not intact.
    [[nodiscard]] Result<void> load(const IndexEntry& first, std::size_t bytes);
    /// The error for a message that cannot be read, with all those after it that cannot either.
    [[nodiscard]] ReadResult<ReadBatch> explain(Sequence sequence, const std::optional<IndexEntry>& entry);
    [[nodiscard]] Result<Sequence> next_readable(Sequence after);
    /// The first message that begins at this byte of the output, or after it.
    [[nodiscard]] Result<Sequence> find_by_offset(std::uint64_t offset);

    std::filesystem::path folder_;
    Reach reach_;
    FileSystem files_;
    std::optional<DurableRounds> rounds_;  ///< none: the folder is not open
    std::optional<BootId> remote_boot_;    ///< of the kernel that was seen to write the folder through a share
    Env::Time check_records_at_;
    std::vector<IndexEntry> entries_;
    std::string text_;
    std::vector<RoundText> loaded_;     ///< their text is in `text_`
    std::optional<IndexEntry> latest_;  ///< the last round that was loaded; the next call usually continues there
};

}  // namespace anel
