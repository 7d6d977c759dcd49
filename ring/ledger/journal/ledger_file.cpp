#include "ring/ledger/journal/ledger_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <cstddef>

#include "common/files/durable_file.hpp"
#include "common/files/errors.hpp"
#include "common/files/file_header.hpp"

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
    auto file = ANEL_TRY(NewFile::create(folders.anel.get(), {.kind = "ledger", .what = ".anel/ledger"}));
    write_in_place(file.fd());
    header.identity.file = ANEL_TRY(identity_of(file.fd(), ".anel/ledger"));
    header.crc = crc_of_header(header);
    Bytes pages(2 * MappedPage::bytes);
    std::memcpy(pages.data() + MappedPage::bytes, &header, sizeof header);
    ANEL_TRY(file.append({pages}));
    return file;
}

}  // namespace

Result<std::optional<LedgerFile>> LedgerFile::open(const Folders& folders, bool writable) {
    auto fd = ANEL_TRY(open_existing(folders.anel.get(), "ledger", writable ? O_RDWR : O_RDONLY));
    if (!fd.valid()) return std::optional<LedgerFile>{};
    const std::string what = (folders.path / ".anel/ledger").string();
    const auto header = ANEL_TRY(read_header<LedgerHeader>(fd.get(), MappedPage::bytes, what));
    if (header.magic != ledger_magic) {
        return ledger_damaged(fmt::format("{} is not a ledger file", what), hints::salvage(folders.path));
    }
    if (header.version != folder_version || header.crc != crc_of_header(header) ||
        header.identity.format < OutputFormat::classic || header.identity.format > OutputFormat::jsonl) {
        ANEL_TRY(check_folder_version(folders));
        return ledger_damaged(fmt::format("{} is damaged (its checksum is wrong)", what), hints::salvage(folders.path));
    }
    LedgerFile file;
    file.identity_ = header.identity;
    file.counters_ = ANEL_TRY(MappedPage::map(fd.get(), writable, what));
    file.present_ = ANEL_TRY(identity_of(fd.get(), what));
    file.fd_ = std::move(fd);
    return std::optional{std::move(file)};
}

std::optional<LedgerId> LedgerFile::id_at(int anel) {
    const Descriptor fd{open_at(anel, "ledger", O_RDONLY | O_NOFOLLOW | O_NONBLOCK | O_CLOEXEC)};
    if (!fd.valid()) return std::nullopt;
    const auto header = read_header<LedgerHeader>(fd.get(), MappedPage::bytes, "ledger");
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
    if (!status_if_same(folders.data.get(), ".anel/ledger", present_.inode)) {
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
    file_call({.kind = FileCall::wake, .fd = fd()}, [&] { return ::pread(fd(), &ignored, 1, 0); });
}

}  // namespace anel
