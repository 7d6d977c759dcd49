#include "ring/ledger/output/manifest_file.hpp"

#include <fcntl.h>

#include <cerrno>
#include <format>
#include <utility>

#include "common/base/assert.hpp"
#include "common/files/data_folder/errors.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/retry.hpp"
#include "common/hash/crc32c.hpp"
#include "common/text/lines.hpp"

namespace anel {
namespace {

constexpr std::string_view manifest_prefix = "manifest.";
constexpr std::string_view marker_ending = ".first";
constexpr std::uint64_t entry_bytes = 128;
constexpr std::uint64_t chunk_entries = 32;
constexpr std::uint64_t first_chunk = 2;  ///< file 1 has no entry: .anel/ledger describes it

struct Entry {
    OutputFile file;
    std::uint32_t crc = 0;
    std::uint32_t zero = 0;
};
static_assert(sizeof(Entry) <= entry_bytes);

Entry entry_of(const OutputFile& file) { return {.file = file, .crc = crc32c(bytes_of(file))}; }

std::uint64_t chunk_of(std::uint64_t file) {
    ANEL_ASSERT(file >= first_chunk);
    return file - (file - first_chunk) % chunk_entries;
}
std::string chunk_name(std::uint64_t chunk) { return std::format("{}{}", manifest_prefix, chunk); }
std::string marker_name(std::uint64_t chunk) { return chunk_name(chunk).append(marker_ending); }

/// Parses the name of a chunk or marker. Returns nullopt for any other name.
std::optional<std::uint64_t> chunk_in(std::string_view name) {
    if (!name.starts_with(manifest_prefix)) return std::nullopt;
    auto rest = name.substr(manifest_prefix.size());
    if (rest.ends_with(marker_ending)) rest.remove_suffix(marker_ending.size());
    const auto chunk = parse_number(rest).value_or(0);
    const bool is_ours = chunk >= first_chunk && !rest.starts_with('0') && chunk == chunk_of(chunk);
    return is_ours ? std::optional{chunk} : std::nullopt;
}

/// The first and last chunks that are still in use.
struct Chunks {
    std::uint64_t first = first_chunk;
    std::uint64_t last = 0;  ///< 0 if there are no chunks
    friend bool operator==(const Chunks&, const Chunks&) = default;
};

Result<Chunks> list_chunks(const Folder& anel) {
    Chunks chunks;
    const auto names = ANEL_TRY(anel.names());
    for (const auto& name : names) {
        const auto chunk = chunk_in(name).value_or(0);
        chunks.last = std::max(chunks.last, chunk);
        if (name.ends_with(marker_ending)) chunks.first = std::max(chunks.first, chunk);
    }
    return chunks;
}

/// Returns the intact entries of a chunk, or nullopt if it is missing.
Result<std::optional<std::vector<OutputFile>>> read_manifest_chunk(const Folder& anel, std::uint64_t chunk) {
    const auto handle = ANEL_TRY(anel.open_file(chunk_name(chunk)));
    if (!handle.valid()) return std::nullopt;
    Bytes bytes(chunk_entries * entry_bytes);
    const auto got = ANEL_TRY(handle.read(bytes, 0));
    std::vector<OutputFile> intact;
    for (std::uint64_t at = 0; at + sizeof(Entry) <= got; at += entry_bytes) {
        Entry entry;
        std::memcpy(&entry, bytes.data() + at, sizeof entry);
        if (entry.crc == entry_of(entry.file).crc && entry.file.number == chunk + at / entry_bytes)
            intact.push_back(entry.file);
    }
    return intact;
}

/// Returns the entries of `known` that precede its last chunk, if that chunk is still part of the stored manifest. An
/// entry has a random tag, so an equal one belongs to the same history.
std::span<const OutputFile> still_valid(const Folder& anel, const Chunks& chunks, const Manifest& known) {
    if (known.first_entry() > chunks.first || known.back().number < chunks.first + chunk_entries) return {};
    const auto last = chunk_of(known.back().number);
    const auto stored = read_manifest_chunk(anel, last).value_or(std::nullopt);
    if (!stored || stored->empty() || stored->front() != known.file(last)) return {};
    return {&known.file(chunks.first), &known.file(last)};
}

Result<Manifest> read_chunks(const Folder& anel, const Chunks& chunks, const Manifest& known) {
    const auto older = still_valid(anel, chunks, known);
    std::vector<OutputFile> newer;
    std::uint64_t next = chunks.first + older.size();
    const auto damaged = [&] {
        return ledger_damaged(
            std::format(".anel/{} is damaged or missing (entry {})", chunk_name(chunk_of(next)), next));
    };
    for (auto chunk = next; chunk <= chunks.last; chunk += chunk_entries) {
        const auto entries = ANEL_TRY(read_manifest_chunk(anel, chunk));
        if (!entries || next != chunk) return damaged();
        // An invalid last entry is ignored, because a power cut may have left it half-written, and nothing depends on
        // it yet. A bad entry followed by a good one indicates corruption.
        for (const auto& file : *entries) {
            if (file.number != next) return damaged();
            newer.push_back(file);
            ++next;
        }
    }
    // Trimming always keeps the entry of one deleted file, and a newer file always follows it. A trimmed manifest with
    // fewer than two entries is therefore damaged.
    if (chunks.first > first_chunk && next < chunks.first + 2) return damaged();
    const bool is_known =
        known.first_entry() == chunks.first && std::ranges::equal(known.entries().subspan(older.size()), newer);
    return is_known ? known : Manifest{older, newer};
}

/// Repeats `read(chunks)` until no chunk was added or dropped meanwhile. Retention may have deleted one, and a paused
/// node may have partly recreated it. The chunks of `known` stand in for a listing before the first attempt.
template <class Read>
auto read_steadily(const Folder& anel, const Manifest& known, const Read& read) -> decltype(read(Chunks{})) {
    auto chunks = known.entries().empty() ? ANEL_TRY(list_chunks(anel))
                                          : Chunks{chunk_of(known.first_entry()), chunk_of(known.back().number)};
    return retry_on_race([&]() -> decltype(read(chunks)) {
        auto result = read(chunks);
        if (const auto before = std::exchange(chunks, ANEL_TRY(list_chunks(anel))); before == chunks) return result;
        return try_again(".anel/manifest changed during the read");
    });
}

/// Writes consecutive entries within one chunk.
Result<void> put_entries(const Folder& anel, std::span<const OutputFile> entries) {
    Bytes bytes((entries.size() - 1) * entry_bytes + sizeof(Entry));
    for (std::size_t at = 0; const auto& file : entries) {
        std::ranges::copy(bytes_of(entry_of(file)), bytes.data() + at++ * entry_bytes);
    }
    const auto first = entries.front().number;
    const auto handle = ANEL_TRY(anel.open_or_create(chunk_name(chunk_of(first))));
    const auto offset = (first - chunk_of(first)) * entry_bytes;
    ANEL_TRY(handle.write_durably(bytes, offset, "manifest.write"));
    return anel.sync();
}

Result<void> put_marker(const Folder& anel, std::uint64_t chunk) {
    const auto handle = ANEL_TRY(anel.open_or_create(marker_name(chunk)));
    ANEL_TRY(handle.sync());
    return anel.sync();
}

}  // namespace

Manifest::Manifest(std::span<const OutputFile> older, std::span<const OutputFile> newer) {
    static constexpr OutputFile first;
    assign({{&first, 1}, older, newer});
}

void Manifest::assign(std::initializer_list<std::span<const OutputFile>> parts) {
    std::vector<OutputFile> files;
    files.reserve(std::ranges::fold_left(parts, 0UZ, [](std::size_t sum, auto part) { return sum + part.size(); }));
    for (const auto part : parts) files.append_range(part);
    shared_ = std::make_shared<const std::vector<OutputFile>>(std::move(files));
    files_ = *shared_;
}

Result<Manifest> read_manifest(const Folder& anel, const Manifest& known) {
    if (!anel.valid()) return Manifest{};
    return read_steadily(anel, known, [&](const Chunks& chunks) {
        auto manifest = read_chunks(anel, chunks, known);
        // Reads are not atomic. If a node repairs a half-written last entry and adds the next one while we read, we see
        // a bad entry followed by a good one. Real damage is still there on a second read.
        if (!manifest && manifest.error().code == ErrorCode::ledger_damaged)
            manifest = read_chunks(anel, chunks, known);
        return manifest;
    });
}

Result<ManifestRange> read_manifest_range(const Folder& anel, const Manifest& known) {
    if (!anel.valid()) return ManifestRange{};
    return read_steadily(anel, known, [&](const Chunks& chunks) -> Result<ManifestRange> {
        if (chunks.last == 0) return ManifestRange{};
        const auto entries = ANEL_TRY(read_manifest_chunk(anel, chunks.last));
        return ManifestRange{.first = chunks.first > first_chunk ? chunks.first : 1,
                             .newest = entries && !entries->empty() ? entries->back().number : chunks.last - 1};
    });
}

Result<std::vector<OutputFile>> intact_manifest_entries(const Folder& anel) {
    std::vector<OutputFile> intact;
    const auto chunks = ANEL_TRY(list_chunks(anel));
    for (auto chunk = chunks.first; chunk <= chunks.last; chunk += chunk_entries) {
        if (const auto entries = ANEL_TRY(read_manifest_chunk(anel, chunk)))
            intact.insert(intact.end(), entries->begin(), entries->end());
    }
    return intact;
}

std::uint64_t first_manifest_entry(std::uint64_t oldest) { return chunk_of(std::max(oldest - 1, first_chunk)); }

std::unexpected<Error> manifest_is_cut(const std::filesystem::path& folder) {
    return ledger_damaged(std::format("{}/.anel/manifest.* was removed or shortened", folder.string()),
                          hints::salvage(folder));
}

Result<void> write_manifest_entry(const Folder& anel, const OutputFile& file) { return put_entries(anel, {&file, 1}); }

Result<void> write_manifest(const Folder& anel, const Manifest& manifest, const EarlierManifest& earlier) {
    const auto link_chunk = [&](std::uint64_t chunk) {
        const auto file = earlier.anel.open_file(chunk_name(chunk)).value_or(File{});
        return file.valid() && anel.link(file, chunk_name(chunk)).value_or(false);
    };
    for (auto left = manifest.entries(); !left.empty();) {
        const auto count = std::min<std::size_t>(left.size(), chunk_entries);
        // Only a full chunk is never written again. The last one is always written, which also syncs the links.
        const bool is_final = count < left.size() && left[count - 1].number <= earlier.newest;
        if (!is_final || !link_chunk(left.front().number)) ANEL_TRY(put_entries(anel, left.first(count)));
        left = left.subspan(count);
    }
    return manifest.is_trimmed(1) ? put_marker(anel, manifest.first_entry()) : Result<void>{};
}

Result<void> trim_manifest(const Folder& anel, std::uint64_t removed) {
    const auto first = chunk_of(std::max(removed, first_chunk));
    auto names = ANEL_TRY(anel.names());
    std::erase_if(names, [&](const std::string& name) { return chunk_in(name).value_or(first) >= first; });
    if (names.empty()) return {};
    ANEL_TRY(put_marker(anel, first));
    for (const auto& name : names) {
        ANEL_TRY(anel.remove(name));
    }
    return {};
}

}  // namespace anel
