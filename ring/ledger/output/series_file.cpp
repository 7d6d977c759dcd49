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

struct Entry {
    OutputFile file;
    std::uint32_t crc = 0;
    std::uint32_t zero = 0;
};
static_assert(sizeof(Entry) <= entry_bytes);

Entry entry_of(const OutputFile& file) { return {.file = file, .crc = crc32c(bytes_of(file))}; }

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
        if (entry.crc != entry_of(entry.file).crc || entry.file.number != at / entry_bytes + 2) continue;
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
    return put(files, anel, bytes_of(entry_of(file)), offset_of(file.number));
}

Result<void> write_series(FileSystem& files, int anel, const std::vector<OutputFile>& series) {
    Bytes bytes((series.size() - 1) * entry_bytes);
    for (const auto& file : std::span{series}.subspan(1)) {
        std::ranges::copy(bytes_of(entry_of(file)), bytes.data() + offset_of(file.number));
    }
    return bytes.empty() ? Result<void>{} : put(files, anel, bytes, 0);
}

}  // namespace anel
