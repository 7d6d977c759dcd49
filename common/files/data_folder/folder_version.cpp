#include "common/files/data_folder/folder_version.hpp"

#include <fcntl.h>

#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/file_header.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/mapped_page.hpp"

namespace anel {
namespace {

constexpr std::uint32_t format_8 = 8;

/// The header of `.anel/ledger`. All formats begin alike, and it has had this size since format 6.
struct LedgerStart {
    std::array<char, 8> magic{};
    std::uint32_t version = folder_version;
    std::uint32_t crc = 0;
    std::uint64_t id = 0;
    OutputFormat format = OutputFormat::classic;  ///< 0 or 1 in an old ledger
    std::array<std::byte, ledger_header_bytes - 28> rest{};

    [[nodiscard]] bool is_intact() const { return crc == crc_of_header(*this); }
    [[nodiscard]] OutputFormat output() const {
        return static_cast<int>(format) % 2 == 0 ? OutputFormat::classic : OutputFormat::jsonl;
    }
};
static_assert(sizeof(LedgerStart) == ledger_header_bytes);

/// Returns the defaults if the file has no such header.
LedgerStart read_ledger_start(const File& file) {
    LedgerStart start;
    const auto read = file.read(std::as_writable_bytes(std::span{&start, 1}), MappedPage::bytes);
    return read && start.magic == ledger_magic ? start : LedgerStart{};
}

LedgerStart read_ledger_start(const Folders& folders, const char* ledger) {
    const auto name = std::format("{}/ledger", ledger);
    const auto file = folders.data.open_file(name, O_RDONLY | O_NONBLOCK).value_or(File{});
    return file.valid() ? read_ledger_start(file) : LedgerStart{};
}

/// The output format decides, because a ledger of format 8 got version 9 with its first idempotency key. The checksum
/// covers the output format but not the version, so one flipped bit never makes a ledger look older than it is.
std::optional<OldFormat> old_format_of(const LedgerStart& start) {
    const bool is_old = start.is_intact() ? start.format < OutputFormat::classic : start.version < folder_version;
    if (!is_old || start.version > folder_version) return std::nullopt;
    const bool is_earlier = start.is_intact() ? start.version == 6 || start.version == 7 : start.version < format_8;
    return OldFormat{.has_current_layout = !is_earlier, .output = start.output()};
}

}  // namespace

std::optional<OldFormat> old_format_of(const Folders& folders, const char* ledger) {
    return old_format_of(read_ledger_start(folders, ledger));
}

Result<void> raise_ledger_version(const File& ledger) {
    auto start = read_ledger_start(ledger);
    start.version = folder_version;
    if (start.is_intact()) {
        start.format = start.output();
        start.crc = crc_of_header(start);
    }
    // These bytes lie within one sector, so a power cut cannot tear them.
    return ledger.write_durably(bytes_of(start), MappedPage::bytes, "ledger.version");
}

Result<void> check_folder_version(const Folders& folders) {
    const auto start = read_ledger_start(folders, ledger_folder);
    ANEL_TRY(check_not_newer(start.version, folder_version, (folders.path / ".anel/ledger").string()));
    if (!old_format_of(start)) return {};
    return older_format(folders.path.string(), hints::adopt(folders.path).text);
}

}  // namespace anel
