// A folder on which ledgers live and fail, with the checker's book about it, and what has to hold when one recovers.
#pragma once

#include "tests/unit/ledger/world/book.hpp"
#include "tests/unit/ledger/world/recording_disk.hpp"
#include "tests/unit/ledger/world/world.hpp"

namespace anel::test {

struct Site {
    RecordingDisk& disk;
    Book book;
    char boot_name = 'A';           ///< of the machine as it runs now
    bool has_failed_write = false;  ///< the page cache may have records that the disk lacks
};

/// What the ledger calls durable is told to the disk.
[[nodiscard]] LedgerOptions options_of(const Site& site);

/// Record, decide, output; each recorded in the book.
[[nodiscard]] Result<void> add_round(FileLedger& ledger, SegmentNumber segment, const RoundRecord& round, Site& site);

/// A node recovers what others left, is granted an epoch, adds rounds that become durable, and writes a checkpoint.
/// Everything up to round `vouched` must be there; what was decided up to that `moment` is not another one now.
void recover(Site& site, std::uint64_t vouched, std::size_t moment);
/// The machine starts again, and nothing is lost.
void reboot_and_audit(Site& site);

}  // namespace anel::test
