// `.anel/words2/<file>` indexes the words, IPv4 addresses and client ids in an archive.
//
// Consecutive rounds are grouped into blocks, and each block has a Bloom filter. A search skips any block whose filter
// shows that a search term is absent. The index is optional: without a usable one, the search reads every block.
#pragma once

#include <functional>
#include <span>

#include "store/read/folder_reader.hpp"

namespace anel {

/// The hash of a word, an address, a client id or a client id prefix. The lowest bit is always set.
using WordKey = std::uint64_t;

/// Whether the index treats this byte as part of a word: an ASCII letter, a digit or `_`.
[[nodiscard]] constexpr bool is_word_byte(char byte) {
    return (byte >= '0' && byte <= '9') || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || byte == '_';
}

/// The keys that a block must contain in order to match.
struct WordQuery {
    std::vector<WordKey> all_of;
    std::vector<WordKey> any_of;  ///< ignored if empty

    /// Requires the payload to contain this text, ignoring case, either before or after JSON escapes are decoded.
    void require_text(std::string_view text, bool whole_words);
    /// Requires the message's client id to match at least one of these globs.
    void require_one_client(std::span<const std::string> globs);
    /// Whether the query has any keys. If it has none, the index cannot be used to skip blocks.
    [[nodiscard]] bool is_selective() const { return !all_of.empty() || !any_of.empty(); }
    friend bool operator==(const WordQuery&, const WordQuery&) = default;
};

/// The subfolder of `.anel` that contains the word indexes.
inline constexpr const char* words_folder = "words2";
/// The path of a file's word index, relative to the data folder.
[[nodiscard]] std::string word_index_name(std::uint64_t file);

struct WordBlock {
    Cursor end;             ///< the position after the block's last message
    bool may_match = true;  ///< false if no message in the block can match the query
};

/// Tests each block of a file against the query, if the file's word index is intact and matches both the archive and
/// the ledger. Returns nullopt otherwise, including on any error or if the file is not compressed.
[[nodiscard]] std::optional<std::vector<WordBlock>> read_word_index(FolderReader& reader, std::uint64_t file,
                                                                    const WordQuery& query = {});

/// Receives the next part of an encoded index: its header, or one block.
using TakeIndexPart = std::function<ReadResult<void>(BytesView)>;
/// Reads all messages in an archive and encodes their index. Fails like FolderReader::read() or `take`.
/// @param should_continue  polled every few milliseconds; returning false aborts with `shutting_down`
/// @return the index's checksum. The caller must store it in the first four bytes, which `take` received as zeros.
ReadResult<std::uint32_t> make_word_index(FolderReader& reader, std::uint64_t file,
                                          const std::function<bool()>& should_continue, const TakeIndexPart& take);

/// Whether an archive's word index is damaged or does not match its messages. This reads the whole archive. Returns
/// false if the messages are unreadable, or if the archive was merely recompressed.
[[nodiscard]] bool has_wrong_word_index(FolderReader& reader, std::uint64_t file);

/// Returns the numbers of the files that have a word index. May fail with `io_failed`.
Result<std::vector<std::uint64_t>> list_word_indexes(const Folders& folders);
/// Deletes a file's word index, if any, without syncing. May fail with `io_failed`.
Result<void> remove_word_index(const Folders& folders, std::uint64_t file);

}  // namespace anel
