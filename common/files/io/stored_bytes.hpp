// Tells what is on the disk from what is only in the page cache. The two can differ, because Linux marks a page clean
// even if its write-back has failed.
//
// All functions can fail with `io_failed`.
#pragma once

#include "common/files/io/file.hpp"

namespace anel {

/// Like File::read(), but bypasses the page cache. Falls back to a normal read if direct I/O is unsupported. No other
/// thread may use the file during the call.
Result<std::size_t> read_from_disk(const File& file, std::span<std::byte> into, std::uint64_t offset);

/// Evicts clean, unmapped pages from the page cache, starting at byte `from`. Any of their data that never reached the
/// disk is lost.
///
/// This is needed to rewrite a page whose write-back has failed. On ext4 in Linux 6.12, its block stays marked as
/// unwritten for as long as the page is cached. Later writes and syncs report success, and the block reads as zeros
/// after the next mount.
void drop_cache(const File& file, std::uint64_t from = 0);
/// Whether the disk, rather than the page cache, contains these bytes at `offset`.
Result<bool> is_stored(const File& file, BytesView bytes, std::uint64_t offset);
/// Checks that newly written bytes have reached the disk. Use this after overwriting a range where an earlier write may
/// have failed (see drop_cache()). If the bytes are not on disk, evicts the file's cached pages and writes the bytes
/// again. Fails with `sync_failed` if that does not help. The caller must sync afterwards to flush the disk's own
/// cache.
Result<void> ensure_stored(const File& file, BytesView bytes, std::uint64_t offset);

}  // namespace anel
