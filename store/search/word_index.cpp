// See docs/internals/disk-format.md for the layout. The encoding must never change, because `anel verify` checks an index by
// rebuilding it and comparing the bytes. A new layout requires a new folder.
#include "store/search/word_index.hpp"

#include <fcntl.h>

#include <algorithm>
#include <bit>
#include <format>
#include <memory_resource>
#include <unordered_set>

#include "common/base/random_number.hpp"
#include "common/files/io/bytes.hpp"
#include "common/hash/crc32c.hpp"
#include "common/hash/xxh3.hpp"
#include "common/text/text_scan.hpp"
#include "store/search/search_text.hpp"
#include "store/search/word_scanner.hpp"

namespace anel {
namespace {

/// A block ends at the first round boundary after this much text.
constexpr std::size_t word_block_bytes = 256 * 1024;
/// These values give a false positive rate of about 1 in 300.
constexpr std::size_t filter_bits_per_key = 12;
constexpr int filter_probes = 8;

constexpr std::array<char, 8> words_magic{'A', 'N', 'E', 'L', 'W', 'R', 'D', '2'};

struct WordsHeader {
    std::uint32_t crc = 0;          ///< checksum of the rest of the index file
    std::uint32_t archive_crc = 0;  ///< checksum of the archive's last 8 KiB, to detect a replaced archive
    std::uint64_t archive_bytes = 0;
    // The rest of the file does not depend on how the archive was compressed.
    std::array<char, 8> magic = words_magic;
    std::uint64_t ledger = 0;
    std::uint64_t base_sequence = 0;
    friend bool operator==(const WordsHeader&, const WordsHeader&) = default;
};

/// Each block header is followed by its filter.
struct BlockHeader {
    std::uint64_t last = 0;
    std::uint64_t hash = 0;
    std::uint64_t filter_bytes = 0;
};

/// Keys are hashes already, but senders choose the words, so they must not be able to predict the buckets.
struct HashOfKey {
    std::uint64_t factor = random_number() | 1U;
    std::size_t operator()(WordKey key) const { return key * factor >> 32U; }
};
using WordKeys = std::pmr::unordered_set<WordKey, HashOfKey>;

/// The keys of one block. They come from an arena, because an allocation for each would slow indexing down.
struct BlockKeys {
    explicit BlockKeys(std::size_t expected) { set.reserve(2 * expected); }
    std::pmr::monotonic_buffer_resource arena;
    WordKeys set{&arena};
};

/// Calls `each(byte, mask)` for every Bloom filter bit that represents `key`. The bits are chosen by double hashing
/// (Kirsch and Mitzenmacher, 2006).
void for_each_probe(WordKey key, std::size_t filter_bytes, const auto& each) {
    const WordKey step = std::rotl(key, 32);
    for (int probe = 0; probe < filter_probes; ++probe, key += step) {
        const std::uint64_t bit = (key >> 32U) * (filter_bytes * 8) >> 32U;
        each(bit / 8, std::byte{1} << bit % 8);
    }
}

bool may_have(BytesView filter, const WordQuery& query) {
    const auto has = [&](WordKey key) {
        bool has_all = true;
        for_each_probe(key, filter.size(),
                       [&](std::size_t at, std::byte bit) { has_all = has_all && (filter[at] & bit) == bit; });
        return has_all;
    };
    return std::ranges::all_of(query.all_of, has) && (query.any_of.empty() || std::ranges::any_of(query.any_of, has));
}

/// Returns a block's header, followed by the Bloom filter of its keys.
Bytes encode_block(const WordKeys& keys, const RoundText& last) {
    const std::size_t bytes = keys.size() * filter_bits_per_key / 8 + 8;
    Bytes block;
    ByteWriter{block}.number(BlockHeader{last.last().value, last.hash, bytes});
    block.resize(block.size() + bytes);
    const auto filter = std::span{block}.last(bytes);
    for (const auto key : keys) for_each_probe(key, bytes, [&](std::size_t at, std::byte bit) { filter[at] |= bit; });
    return block;
}

enum class KeyKind { word, client, address_core };
WordKey key_of(std::string_view text, KeyKind kind) {
    return XXH3_64bits_withSeed(text.data(), text.size(), static_cast<std::uint64_t>(kind)) | 1U;
}

std::string_view without_last_word(std::string_view text) {
    while (!text.empty() && is_word_byte(text.back())) text.remove_suffix(1);
    return text;
}

/// Calls `each(address, core)` for everything that looks like an IPv4 address. The core runs from the digit before the
/// first dot to the digit after the last dot, so the core of `192.0.2.17` is `2.0.2.1`. Substring searches look up the
/// core, because `92.0.2.1` must also match `192.0.2.17`.
void for_each_address(std::string_view text, const auto& each) {
    const auto is_digit_at = [&](std::size_t at) { return at < text.size() && text[at] >= '0' && text[at] <= '9'; };
    for (auto dot = text.find('.', 1); dot != text.npos; dot = text.find('.', dot + 1)) {
        auto begin = dot;
        while (begin > 0 && is_digit_at(begin - 1)) --begin;
        for (std::size_t end = dot, dots = 1; begin < dot && dots <= 3 && is_digit_at(end + 1) && text[end] == '.';
             ++dots) {
            const auto digit = ++end;
            while (is_digit_at(end)) ++end;
            if (dots == 3) each(text.substr(begin, end - begin), text.substr(dot - 1, digit - dot + 2));
        }
    }
}

void append_text_keys(std::vector<WordKey>& keys, std::string_view text, WordScanner& scanner) {
    scanner.for_each_word(text, [&](std::string_view word) { keys.push_back(key_of(word, KeyKind::word)); });
    for_each_address(text, [&](std::string_view address, std::string_view core) {
        keys.push_back(key_of(address, KeyKind::word));
        keys.push_back(key_of(core, KeyKind::address_core));
    });
}

/// Adds a key for the whole id, and for each prefix that ends in a non-word character, such as `orders/`.
void append_client_keys(std::vector<WordKey>& keys, std::string_view id) {
    for (std::size_t size = 1; size < id.size(); ++size) {
        if (!is_word_byte(id[size - 1])) keys.push_back(key_of(id.substr(0, size), KeyKind::client));
    }
    keys.push_back(key_of(id, KeyKind::client));
}

ReadResult<void> add_round(WordKeys& block_keys, const RoundText& round) {
    std::vector<WordKey> keys;
    std::optional<std::string> client;
    WordScanner scanner;
    return for_each_message(round, [&](const ParsedMessage& message) {
        keys.clear();
        const auto payload = message.payload().value_or("");
        append_text_keys(keys, payload, scanner);
        if (const auto decoded = without_json_escapes(payload)) append_text_keys(keys, *decoded, scanner);
        if (message.client && message.client->client_id != client)
            append_client_keys(keys, client.emplace(message.client->client_id));
        for (const auto key : keys) block_keys.insert(key);
    });
}

/// Returns the expected header for this file's index, without its `crc`, or nullopt if the file is not an archive.
std::optional<WordsHeader> header_for(const FolderReader& reader, std::uint64_t number) {
    const auto& manifest = reader.manifest();
    if (number == 0 || number >= manifest.back().number || manifest.is_trimmed(number)) return std::nullopt;
    const auto& file = manifest.file(number);
    const auto archive = reader.output().archive_of(file);
    if (!archive) return std::nullopt;
    const auto status = archive->status();
    if (!status) return std::nullopt;
    constexpr std::uint64_t tail_bytes = 8 * 1024;
    Bytes tail(std::min(status->bytes, tail_bytes));
    if (!archive->read(tail, status->bytes - tail.size())) return std::nullopt;
    return WordsHeader{.archive_crc = crc32c(tail),
                       .archive_bytes = status->bytes,
                       .ledger = reader.identity().id.value,
                       .base_sequence = file.base_sequence.value};
}

struct StoredIndex {
    File file;
    std::uint64_t bytes = 0;  ///< 0 if the file is implausibly large
    WordsHeader header{};     ///< incomplete if the file is too short
};

/// Returns nullopt if the index is missing or unreadable.
std::optional<StoredIndex> open_word_index(const FolderReader& reader, std::uint64_t file) {
    const auto name = word_index_name(file);
    StoredIndex index{reader.folders().data.open_file(name, O_RDONLY | O_NONBLOCK).value_or(File{})};
    const auto status = index.file.status();
    if (!status || !status->is_regular()) return std::nullopt;
    const std::uint64_t text_bytes = reader.output().end_of(file) - reader.manifest().file(file).base;
    index.bytes = status->bytes <= 2 * text_bytes + 4096 ? status->bytes : 0;
    if (!index.file.read(std::as_writable_bytes(std::span{&index.header, 1}), 0)) return std::nullopt;
    return index;
}

/// The folder may not exist yet.
Result<Folder> open_words_folder(const Folders& folders) { return folders.anel.open_folder(words_folder); }

}  // namespace

void WordQuery::require_text(std::string_view text, bool whole_words) {
    if (!whole_words) {
        for_each_address(text, [&](std::string_view, std::string_view core) {
            all_of.push_back(key_of(core, KeyKind::address_core));
        });
        // Ignore the first and last word, because each may match only part of a longer word.
        text = without_last_word(text);
        while (!text.empty() && is_word_byte(text.front())) text.remove_prefix(1);
    }
    WordScanner scanner;
    append_text_keys(all_of, text, scanner);
}

void WordQuery::require_one_client(std::span<const std::string> globs) {
    for (const std::string_view glob : globs) {
        const auto wildcard = glob.find_first_of("*?[\\");
        const auto known = wildcard == glob.npos ? glob : without_last_word(glob.substr(0, wildcard));
        if (known.empty()) return any_of.clear();
        any_of.push_back(key_of(known, KeyKind::client));
        if (wildcard == glob.npos)
            any_of.push_back(key_of(std::string{glob} + '/', KeyKind::client));  // the ids below it
    }
}

std::string word_index_name(std::uint64_t file) { return std::format("{}/{}/{}", ledger_folder, words_folder, file); }

std::optional<std::vector<WordBlock>> read_word_index(FolderReader& reader, std::uint64_t file,
                                                      const WordQuery& query) {
    auto header = header_for(reader, file);
    const auto stored = header ? open_word_index(reader, file) : std::nullopt;
    if (!stored || stored->bytes < sizeof(WordsHeader)) return std::nullopt;
    header->crc = stored->header.crc;
    if (stored->header != *header) return std::nullopt;
    std::uint32_t crc = crc32c(bytes_of(*header).subspan(sizeof header->crc));
    std::uint64_t at = sizeof(WordsHeader);
    Bytes buffer;
    const auto read_next = [&](std::uint64_t bytes) {
        if (bytes == 0 || bytes > stored->bytes - at) return false;
        buffer.resize(bytes);
        if (stored->file.read(buffer, at).value_or(0) != bytes) return false;
        crc = crc32c(buffer, crc);
        at += bytes;
        return true;
    };
    std::vector<WordBlock> blocks;
    Cursor end{{header->ledger}, {header->base_sequence}, 0};
    while (at < stored->bytes) {
        if (!read_next(sizeof(BlockHeader))) return std::nullopt;
        const auto block = ByteReader{buffer}.number<BlockHeader>();
        if (block.last <= end.sequence.value || !read_next(block.filter_bytes)) return std::nullopt;
        end = {end.ledger, {block.last}, block.hash};
        blocks.push_back({end, may_have(buffer, query)});
    }
    if (crc != header->crc || end.sequence != reader.manifest().after(file).base_sequence) return std::nullopt;
    if (blocks.empty()) return blocks;
    // Check that the index was built from these messages. Comparing the last round's hash is enough, because it depends
    // on all earlier rounds.
    const auto last = reader.round_of(end.sequence).value_or(std::nullopt);
    if (!last || last->hash != end.hash) return std::nullopt;
    return blocks;
}

ReadResult<std::uint32_t> make_word_index(FolderReader& reader, std::uint64_t file,
                                          const std::function<bool()>& should_continue, const TakeIndexPart& take) {
    const auto header = header_for(reader, file);
    if (!header) return read_failure(ReadFault::removed, archive_name(file) + " is missing");
    const Sequence last = reader.manifest().after(file).base_sequence;
    ANEL_TRY(take(bytes_of(*header)));
    std::uint32_t crc = crc32c(bytes_of(*header).subspan(sizeof header->crc));
    std::optional<BlockKeys> keys{std::in_place, 0};
    std::size_t text_bytes = 0;
    for (Cursor cursor{{header->ledger}, {header->base_sequence}, 0}; cursor.sequence < last;) {
        if (!should_continue()) return read_failure(ReadFault::shutting_down, "cancelled by shutdown");
        const auto batch = ANEL_TRY(reader.read(cursor, word_block_bytes));
        if (batch.rounds.empty())
            return read_failure(ReadFault::unreadable, "a compressed file has more text than the ledger accounts for");
        for (const auto& round : batch.rounds) {
            ANEL_TRY(add_round(keys->set, round));
            text_bytes += round.text.size();
            if (text_bytes < word_block_bytes && round.last() < last) continue;
            const auto block = encode_block(keys->set, round);
            ANEL_TRY(take(block));
            crc = crc32c(block, crc);
            keys.emplace(keys->set.size());
            text_bytes = 0;
        }
        cursor = batch.next;
    }
    return crc;
}

bool has_wrong_word_index(FolderReader& reader, std::uint64_t file) {
    const auto stored = header_for(reader, file) ? open_word_index(reader, file) : std::nullopt;
    if (!stored) return false;
    std::uint32_t crc = 0;
    std::uint64_t at = 0;
    bool differs = false;
    Bytes found;
    const auto compare = [&](BytesView right) -> ReadResult<void> {
        found.resize(right.size());
        ANEL_TRY(stored->file.read(found, at));
        crc = crc32c(BytesView{found}.subspan(at == 0 ? sizeof crc : 0), crc);
        // The start of the header describes the archive, which may have been recompressed.
        const std::size_t skipped = at == 0 ? offsetof(WordsHeader, magic) : 0;
        differs = differs || as_text(found).substr(skipped) != as_text(right).substr(skipped);
        at += right.size();
        return {};
    };
    if (!make_word_index(reader, file, [] { return true; }, compare)) return false;
    if (!differs && at == stored->bytes && crc == stored->header.crc) return false;
    // An erasure may have changed the messages and deleted the index since it was opened.
    const auto status = stored->file.status();
    return !status || reader.folders().data.find_same(word_index_name(file), status->inode);
}

Result<std::vector<std::uint64_t>> list_word_indexes(const Folders& folders) {
    const auto folder = ANEL_TRY(open_words_folder(folders));
    return folder.numbers();
}

Result<void> remove_word_index(const Folders& folders, std::uint64_t file) {
    const auto folder = ANEL_TRY(open_words_folder(folders));
    ANEL_TRY(folder.remove(std::to_string(file)));
    return {};
}

}  // namespace anel
