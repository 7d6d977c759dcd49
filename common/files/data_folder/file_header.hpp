// Every ledger file header begins with the kind of file (`magic`), the `version` of the data folder, and a checksum
// (`crc`) of the fields that follow. Those fields depend on the kind.
#pragma once

#include <array>
#include <cstddef>

#include "common/base/format_version.hpp"
#include "common/files/io/bytes.hpp"
#include "common/files/io/file.hpp"
#include "common/hash/crc32c.hpp"

namespace anel {

/// CRC32C of the fields that follow `crc`.
template <class Header>
[[nodiscard]] std::uint32_t crc_of_header(const Header& header) {
    return crc32c(bytes_of(header).subspan(offsetof(Header, crc) + sizeof header.crc));
}

/// The format version of a data folder. It covers all files in `.anel`, with or without a header, and the names of the
/// output files. Every release stores it at the same offset in `.anel/ledger`. Decision 0056 explains how to increase
/// it.
inline constexpr std::uint32_t folder_version = 9;
/// The version in the headers of the settings and the checkpoints, whose layout has not changed since then.
inline constexpr std::uint32_t settings_and_checkpoint_version = 8;
inline constexpr std::array<char, 8> ledger_magic{'A', 'N', 'E', 'L', 'L', 'E', 'D', '\n'};
inline constexpr std::size_t ledger_header_bytes = 344;

/// Fails with `unsupported` if the version is newer than `known`. A lower version means damage, which the caller must
/// check for, because the header's checksum does not cover the version.
inline Result<void> check_not_newer(std::uint32_t found, std::uint32_t known, std::string_view what) {
    if (found > known) return newer_format(what, found, known);
    return {};
}

/// Reads the header at `offset` without validating it. If the file is too short, the returned `magic` is empty. Files
/// from a newer release are exempt from this length check, because their header may be shorter.
/// Fails with `io_failed`.
template <class Header>
Result<Header> read_header(const File& file, std::uint64_t offset) {
    Header header;
    const auto got = ANEL_TRY(file.read(std::as_writable_bytes(std::span{&header, 1}), offset));
    const bool is_newer = got >= offsetof(Header, version) + sizeof header.version && header.version > folder_version;
    if (got < sizeof header && !is_newer) {
        header.magic = {};
    }
    return header;
}

}  // namespace anel
