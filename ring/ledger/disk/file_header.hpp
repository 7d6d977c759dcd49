// Every header of a ledger's file begins with the kind of file (`magic`), the `version` of its format, and a
// checksum (`crc`) of the fields that follow. Those fields depend on the kind.
#pragma once

#include <fmt/format.h>

#include <cstddef>

#include "ring/ledger/disk/bytes.hpp"
#include "ring/ledger/disk/crc32c.hpp"
#include "ring/ledger/disk/files.hpp"

namespace anel {

/// CRC32C of the fields that follow `crc`.
template <class Header>
[[nodiscard]] std::uint32_t crc_of_header(const Header& header) {
    return crc32c(bytes_of(header).subspan(offsetof(Header, crc) + sizeof header.crc));
}

/// Accepts only the version that this program writes, so the checksum need not cover it. `unsupported`.
[[nodiscard]] inline Result<void> check_version(std::uint32_t found, std::uint32_t known, std::string_view what) {
    if (found == known) return {};
    return failure(ErrorCode::unsupported,
                   fmt::format("{} has format version {}, this program knows {}", what, found, known),
                   fmt::format("use the {} program that wrote it", found > known ? "newer" : "older"));
}

/// Reads the header at `offset` and checks nothing. If the file is too short for it, `magic` is empty.
template <class Header>
[[nodiscard]] Result<Header> read_header(int fd, std::uint64_t offset, std::string_view what) {
    Header header;
    const auto got = ANEL_TRY(read_at(fd, std::as_writable_bytes(std::span{&header, 1}), offset, what));
    if (got < sizeof header) {
        header.magic = {};
    }
    return header;
}

}  // namespace anel
