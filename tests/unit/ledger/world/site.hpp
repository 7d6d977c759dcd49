// A data folder for crash tests, with a model of its expected contents and the checks that every recovery must pass.
#pragma once

#include "tests/unit/ledger/world/book.hpp"
#include "tests/unit/ledger/world/recording_disk.hpp"
#include "tests/unit/ledger/world/world.hpp"

namespace anel::test {

struct Site {
    RecordingDisk& disk;
    Book book;
    char boot_name = 'A';           ///< identifies the machine's current boot
    bool has_failed_write = false;  ///< if so, the page cache may contain records that are not on the disk
};

/// Returns options that make the ledger report its durable rounds to the RecordingDisk.
[[nodiscard]] LedgerOptions options_of(const Site& site);

/// Writes the round's record, decides it and writes its text. The model is updated accordingly.
[[nodiscard]] Result<void> add_round(FileLedger& ledger, SegmentNumber segment, const RoundRecord& round, Site& site);

/// Starts a node that recovers the ledger, obtains an epoch, appends durable rounds, and writes a checkpoint. All
/// rounds up to `last_durable` must have survived, and no round that was decided by `moment` may have changed.
void recover(Site& site, std::uint64_t vouched, std::size_t moment);
/// Simulates a reboot, and checks that nothing was lost.
void reboot_and_audit(Site& site);

}  // namespace anel::test
