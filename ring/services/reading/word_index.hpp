// `.anel/words2/<file>`: which words, addresses and clients the messages of an archive may have (docs/decisions/0060).
//
// The messages are divided into blocks of whole rounds, and each block has a Bloom filter. A search reads only the
// blocks whose filters have all its keys. An index is never needed: without a usable one, all blocks are read.
#pragma once

#include <functional>

#include "ring/services/reading/folder_reader.hpp"

namespace anel {

/// The hash of a word, of an address, or of a client id or its beginning. It is odd, and so never 0.
using WordKey = std::uint64_t;

/// Whether this byte belongs to the words of the index: ASCII letters, digits and `_`.
[[nodiscard]] constexpr bool is_word_byte(char byte) {
    return (byte >= '0' && byte <= '9') || (byte >= 'a' && byte <= 'z') || (byte >= 'A' && byte <= 'Z') || byte == '_';
}

/// What a block needs to have a match.
struct WordQuery {
    std::vector<WordKey> all_of;
    std::vector<WordKey> any_of;  ///< unless it is empty

    /// A payload must contain this text, in any case, and perhaps only without_json_escapes().
    void require_text(std::string_view text, bool whole_words);
    /// A client id must match one of these globs.
    void require_one_client(std::span<const std::string> globs);
    /// Whether the index can rule anything out.
    [[nodiscard]] bool is_selective() const { return !all_of.empty() || !any_of.empty(); }
};

/// An archive with more text gets no index, because nodes and readers hold an index in memory.
inline constexpr std::uint64_t indexed_text_bytes_max = std::uint64_t{4} << 30U;

/// The folder in `.anel`.
inline constexpr const char* words_folder = "words2";
/// Release 1.1's indexes would hide matches of `-i` and in JSON escapes. They are only ever removed.
inline constexpr const char* old_words_folder = "words";
/// The path of a file's word index, from the data folder.
[[nodiscard]] std::string word_index_name(std::uint64_t file);

class WordIndex {
public:
    struct Block {
        Cursor end;  ///< after its last message
        BytesView filter;
        /// False: no message of the block matches.
        [[nodiscard]] bool may_have(const WordQuery& query) const;
    };

    /// The index of a rotated file, if it is intact, and was made from this history and this very archive.
    /// None otherwise, also if the file is not an archive now. Any error counts as no index.
    [[nodiscard]] static std::optional<WordIndex> load(FolderReader& reader, std::uint64_t file);
    [[nodiscard]] const std::vector<Block>& blocks() const { return blocks_; }

private:
    std::unique_ptr<Bytes> bytes_;  ///< the blocks point into them
    std::vector<Block> blocks_;
};

/// Reads all messages of an archive. @return the bytes of its index
/// Fails as FolderReader::read() does, or with `shutting_down` if `go_on` returns false.
/// @param go_on  called every few milliseconds of work
[[nodiscard]] ReadResult<Bytes> make_word_index(FolderReader& reader, std::uint64_t file,
                                                const std::function<bool()>& go_on);

/// Whether an archive has a word index that is damaged, or does not describe its messages. It reads all of them.
/// False also if they cannot be read, or if the archive was only compressed anew.
[[nodiscard]] bool has_wrong_word_index(FolderReader& reader, std::uint64_t file);

/// The numbers of the files that have a word index. `io_failed`.
[[nodiscard]] Result<std::vector<std::uint64_t>> list_word_indexes(FileSystem& files, const Folders& folders);
/// Does nothing if there is none. The removal is not durable yet. `io_failed`.
/// @param kinds  the folders to remove it from
[[nodiscard]] Result<void> remove_word_index(FileSystem& files, const Folders& folders, std::uint64_t file,
                                             std::initializer_list<const char*> kinds = {words_folder,
                                                                                         old_words_folder});

}  // namespace anel
