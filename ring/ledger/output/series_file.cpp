#include "ring/ledger/output/series_file.hpp"

#include <fcntl.h>

#include <cerrno>

#include "common/assert.hpp"
#include "ring/ledger/disk/bytes.hpp"
#include "ring/ledger/disk/crc32c.hpp"
#include "ring/ledger/disk/errors.hpp"

namespace anel {
namespace {

constexpr const char* series_name = "series";
constexpr std::uint64_t entry_bytes = 128;
constexpr std::uint64_t front_offset = 96;  ///< in an entry; a checkpoint writes it, later than the rest

struct Entry {
    OutputFile file;
    std::uint32_t crc = 0;
    std::uint32_t zero = 0;
};
struct Front {
    std::uint64_t file = 0;
    std::uint32_t front_crc = 0;
    std::uint32_t crc = 0;
};
static_assert(sizeof(Entry) <= front_offset);
static_assert(front_offset + sizeof(Front) <= entry_bytes);

std::uint32_t crc_of(const Entry& entry) { return crc32c(bytes_of(entry.file)); }
std::uint32_t crc_of(const Front& front) { return crc32c(bytes_of(front).first(offsetof(Front, crc))); }

/// The same with its checksum.
template <class Part>
Part sealed(Part part) {
    part.crc = crc_of(part);
    return part;
}

/// File 1 has no entry: .anel/ledger describes it.
std::uint64_t offset_of(std::uint64_t file) {
    ANEL_ASSERT(file > 1);
    return (file - 2) * entry_bytes;
}

Result<Descriptor> open_series(FileSystem& files, int anel) {
    return anel >= 0 ? open_existing(files, anel, series_name, O_RDONLY) : Descriptor{};
}

Result<void> put(FileSystem& files, int anel, BytesView bytes, std::uint64_t offset) {
    const auto fd = ANEL_TRY(open_or_make(files, anel, series_name));
    ANEL_TRY(write_all(files, fd.get(), {bytes}, offset, "series.write", ".anel/series"));
    if (files.fdatasync(fd.get()) != 0) return sync_failure(".anel/series", errno);
    return fsync_folder(files, anel, ".anel");
}

}  // namespace

Result<std::vector<OutputFile>> read_series(FileSystem& files, int anel) {
    std::vector<OutputFile> series{OutputFile{}};
    const auto fd = ANEL_TRY(open_series(files, anel));
    if (!fd.valid()) return series;
    const auto status = ANEL_TRY(status_of(fd.get(), ".anel/series"));
    Bytes bytes(status.bytes);
    auto got = ANEL_TRY(read_at(fd.get(), bytes, 0, ".anel/series"));
    for (std::uint64_t at = 0; at + sizeof(Entry) <= got; at += entry_bytes) {
        Entry entry;
        std::memcpy(&entry, bytes.data() + at, sizeof entry);
        // A power cut may leave the last entry torn, and nothing relied on it yet. A bad entry before a good one is
        // damage.
        if (entry.crc != crc_of(entry) || entry.file.number != at / entry_bytes + 2) continue;
        if (at != offset_of(series.size() + 1)) {
            return ledger_damaged(".anel/series is damaged (entry {}): {}", series.size() + 1, remedy::good_copy);
        }
        series.push_back(entry.file);
    }
    return series;
}

tl::unexpected<Error> series_is_cut(const std::filesystem::path& folder) {
    return ledger_damaged("{}/.anel/series was removed or shortened: {}", folder.string(), remedy::put_back(folder));
}

Result<void> write_series_entry(FileSystem& files, int anel, const OutputFile& file) {
    return put(files, anel, bytes_of(sealed(Entry{.file = file})), offset_of(file.number));
}

Result<void> write_series(FileSystem& files, int anel, const std::vector<SeriesEntry>& entries) {
    if (entries.empty()) return {};
    Bytes bytes(entries.size() * entry_bytes);
    for (const auto& [file, front] : entries) {
        ANEL_ASSERT(offset_of(file.number) < bytes.size());
        std::byte* at = bytes.data() + offset_of(file.number);
        std::ranges::copy(bytes_of(sealed(Entry{.file = file})), at);
        if (front) std::ranges::copy(bytes_of(sealed(Front{file.number, *front})), at + front_offset);
    }
    return put(files, anel, bytes, 0);
}

Result<void> write_series_front(FileSystem& files, int anel, const SeriesFront& front) {
    return put(files, anel, bytes_of(sealed(Front{front.file, front.crc})), offset_of(front.file) + front_offset);
}

Result<std::optional<std::uint32_t>> read_series_front(FileSystem& files, int anel, std::uint64_t file) {
    auto fd = ANEL_TRY(open_series(files, anel));
    if (!fd.valid()) return std::nullopt;
    Front front;
    const auto bytes = std::as_writable_bytes(std::span{&front, 1});
    const auto got = ANEL_TRY(read_at(fd.get(), bytes, offset_of(file) + front_offset, ".anel/series"));
    const bool good = got == sizeof front && front.file == file && front.crc == crc_of(front);
    return good ? std::optional{front.front_crc} : std::nullopt;
}

}  // namespace anel
