#include "ring/ledger/ledger_file.hpp"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <cstddef>
#include <format>

#include "common/files/data_folder/errors.hpp"
#include "common/files/data_folder/file_header.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/io/env.hpp"

namespace anel {
namespace {

struct LedgerHeader {
    std::array<char, 8> magic = ledger_magic;
    std::uint32_t version = folder_version;
    std::uint32_t crc = 0;  ///< CRC32C of the fields that follow
    LedgerIdentity identity;
};
static_assert(sizeof(LedgerHeader) == ledger_header_bytes);

Result<NewFile> new_ledger_file(const Folders& folders, const LedgerIdentity& identity) {
    LedgerHeader header;
    header.identity = identity;
    auto file = ANEL_TRY(NewFile::create(folders.anel, {.kind = "ledger"}));
    file.write_in_place();
    header.identity.file = ANEL_TRY(file.identity());
    header.crc = crc_of_header(header);
    Bytes pages(2 * MappedPage::bytes);
    std::memcpy(pages.data() + MappedPage::bytes, &header, sizeof header);
    ANEL_TRY(file.append({pages}));
    return file;
}

}  // namespace

Result<std::optional<LedgerFile>> LedgerFile::open(const Folders& folders, bool writable) {
    auto handle = ANEL_TRY(folders.anel.open_file("ledger", writable ? O_RDWR : O_RDONLY));
    if (!handle.valid()) return std::optional<LedgerFile>{};
    const std::string what = (folders.path / ".anel/ledger").string();
    const auto header = ANEL_TRY(read_header<LedgerHeader>(handle, MappedPage::bytes));
    if (header.magic != ledger_magic) {
        return ledger_damaged(std::format("{} is not a ledger file", what), hints::salvage(folders.path));
    }
    if (header.version != folder_version || header.crc != crc_of_header(header) ||
        header.identity.format < OutputFormat::classic || header.identity.format > OutputFormat::jsonl) {
        ANEL_TRY(check_folder_version(folders));
        return ledger_damaged(std::format("{} is damaged (its checksum is wrong)", what), hints::salvage(folders.path));
    }
    LedgerFile file;
    file.identity_ = header.identity;
    file.counters_ = ANEL_TRY(MappedPage::map(handle, writable));
    file.present_ = ANEL_TRY(handle.identity());
    file.handle_ = std::move(handle);
    return std::optional{std::move(file)};
}

std::optional<LedgerId> LedgerFile::id_at(const Folder& anel) {
    const auto handle = anel.open_file("ledger", O_RDONLY | O_NOFOLLOW | O_NONBLOCK).value_or(File{});
    if (!handle.valid()) return std::nullopt;
    const auto header = read_header<LedgerHeader>(handle, MappedPage::bytes);
    if (!header || header->magic != ledger_magic || header->crc != crc_of_header(*header)) return std::nullopt;
    return header->identity.id;
}

Result<bool> LedgerFile::create(const Folders& folders, const LedgerIdentity& identity) {
    return ANEL_TRY(new_ledger_file(folders, identity)).publish("ledger");
}

Result<void> LedgerFile::replace(const Folders& folders, const LedgerIdentity& identity) {
    return ANEL_TRY(new_ledger_file(folders, identity)).replace("ledger");
}

Result<void> LedgerFile::check_name(const Folders& folders) const {
    if (!folders.data.find_same(".anel/ledger", present_.inode)) {
        return modified_externally(".anel/ledger was removed or replaced while the ring was running",
                                   hints::put_back(folders.path));
    }
    return {};
}

SegmentNumber LedgerFile::named_segment() const { return {counters_.load(named_segment_counter)}; }
void LedgerFile::raise_named_segment(SegmentNumber number) {
    // On a full disk the counter stays too low, which is harmless.
    static_cast<void>(counters_.raise(named_segment_counter, number.value));
}

void LedgerFile::wake_readers() const {
    char ignored = 0;
    // Reading one byte triggers the inotify event that readers wait for. The byte is cached, so this needs no disk
    // access. If the read fails, readers wake up when their timeout expires.
    file_call({.kind = FileCall::wake, .fd = handle_.fd()}, [&] { return ::pread(handle_.fd(), &ignored, 1, 0); });
}

}  // namespace anel
