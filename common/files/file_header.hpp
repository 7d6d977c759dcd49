// Every ledger file header begins with the kind of file (`magic`), the `version` of the data folder, and a checksum
// (`crc`) of the fields that follow. Those fields depend on the kind.
#pragma once

#include <fmt/format.h>

#include <array>
#include <cstddef>

#include "common/base/format_version.hpp"
#include "common/files/bytes.hpp"
#include "common/files/files.hpp"
#include "common/hash/crc32c.hpp"
#include "common/protocol/format.hpp"

namespace anel {

/// CRC32C of the fields that follow `crc`.
template <class Header>
[[nodiscard]] std::uint32_t crc_of_header(const Header& header) {
    return crc32c(bytes_of(header).subspan(offsetof(Header, crc) + sizeof header.crc));
}

/// The format version of a new data folder. It covers all files in `.anel`, with or without a header, and the names of the
/// output files. Every release stores it at the same offset in `.anel/ledger`. Decision 0056 explains how to increase
/// it.
inline constexpr std::uint32_t folder_version = 9;
/// Folders of this version are continued without an upgrade. Settings and checkpoints have this version in all folders.
inline constexpr std::uint32_t oldest_folder_version = 8;
inline constexpr std::array<char, 8> ledger_magic{'A', 'N', 'E', 'L', 'L', 'E', 'D', '\n'};

/// Returns the version of a ledger's segments, and of its `.anel/ledger` until LedgerFile::allow_keys() raises that.
[[nodiscard]] constexpr std::uint32_t folder_version_of(OutputFormat format) {
    return is_v8(format) ? oldest_folder_version : folder_version;
}

/// Fails with `unsupported` unless the version is between the oldest one and `newest`. The header's checksum does not
/// cover the version, so a caller that accepts several must also compare it with folder_version_of().
[[nodiscard]] inline Result<void> check_version(std::uint32_t found, std::uint32_t newest, std::string_view what) {
    if (found >= oldest_folder_version && found <= newest) return {};
    if (found > newest) return newer_format(what, found, newest);
    return failure(ErrorCode::unsupported,
                   fmt::format("{} is older than any release (it has format version {}, and this program reads {})",
                               what, found, newest),
                   "use the build that wrote it, or another data folder");
}

/// Reads the header at `offset` without validating it. If the file is too short, the returned `magic` is empty. Files
/// from a newer release are exempt from this length check, because their header may be shorter.
/// Fails with `io_failed`.
template <class Header>
[[nodiscard]] Result<Header> read_header(int fd, std::uint64_t offset, std::string_view what) {
    Header header;
    const auto got = ANEL_TRY(read_at(fd, std::as_writable_bytes(std::span{&header, 1}), offset, what));
    const bool is_newer = got >= offsetof(Header, version) + sizeof header.version && header.version > folder_version;
    if (got < sizeof header && !is_newer) {
        header.magic = {};
    }
    return header;
}

}  // namespace anel
