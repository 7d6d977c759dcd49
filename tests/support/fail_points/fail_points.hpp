// Triggers faults at the ledger's named fail points (common/files/io/fail_points.hpp). This code is linked only into the tests
// and `failing_aneld`, never into production binaries.
//
// ANEL_FAIL_POINTS="name=action[@N][,...]": triggers the action the Nth time that the point is reached (default 1)
//   stop           sends SIGSTOP to the process, once
//   exit           exits immediately with status 77, to simulate a crash
//   error:NAME     the system call fails from then on with ENOSPC, EIO, EDQUOT or EROFS
//   short          splits every later write at this point into two
//
// The fail points, in the order in which a round reaches them:
//   record.reserve output.reserve record.write record.written | decide.before decide.after |
//   output.write output.first_half output.middle output.written | sync.requested (then the token goes on);
//   segment.sync segment.synced around each fdatasync of a segment
// wherever a record is read back: record.read
// a grant or rotation: spare.taken or segment.reserve, grant.before_seal grant.sealed or rotate.sealed, grant.durable,
//   segment.write, grant.before_link, grant.linked, output.filler; segment.write_again after a restart
// a new output file: output.prepared before the seal;
//   manifest.write output.before_rename output.renamed after the link
// a checkpoint: output.sync index.write checkpoint.write checkpoint.before_link trim.unlink
// an archive: archive.write archive.before_link archive.before_rename archive.named
// the first start: probe.write ledger.write ledger.before_link
// a repair: repair.write repair.before_link; a backup: backup.write
// a new named reader: reader.write reader.before_link; retention: index.last.write index.last.before_link
// each fsync of a folder, by the last part of its path: sync .anel, sync journal, sync checkpoint, ...
#pragma once

#include <string_view>

#include "common/base/result.hpp"

namespace anel::fail_points {

/// Replaces the armed fail points with those in `text`, which may be empty. An invalid entry is reported as
/// `bad_configuration`.
Result<void> arm(std::string_view text);

}  // namespace anel::fail_points
