// This table shows which files in `.anel` are copied for each CopyPurpose. Add any new file to this table and to
// docs/internals/disk-format.md.
//
//                                     backup                   adoption       take-over by a replica
//     manifest.*, index/, settings    copied                   copied         copied
//     clients/, server.*, page.token  copied                   copied         copied
//     last-backup, last-upload        copied                   copied         copied
//     last-audit, opened              copied                   copied         copied
//     backup-failures/                -                        copied         copied
//     erased, erasure-records         copied                   copied         copied
//     copies, offsite-erased          copied                   copied         copied
//     source                          written anew             -              -
//     keys                            copied                   -              copied
//     readers/                        unless of a replica      copied         copied
//     holds in readers/               -                        copied         copied
//     replica, newcomer, founder      -                        -              copied
//     ledger, journal/, checkpoint/   from the snapshot        recreated      recreated
//     all others                      -                        -              -
//
// LedgerSnapshot and new_ledger.cpp write the ledger, the journal and the checkpoint themselves.
#pragma once

#include "ring/ledger/data_folder.hpp"
#include "ring/ledger/output/manifest_file.hpp"

namespace anel {

/// Whether this is a replica, or a backup that may have come from one.
/// Fails like read_contents().
Result<bool> may_be_of_replica(const DataFolder& folders);

/// Whether `name` is output.txt, a rotated file or an archive.
[[nodiscard]] inline bool is_text_name(const std::string& name) { return name == output_name || rotated_number(name); }

enum class CopyPurpose {
    backup,
    adoption,   ///< the copy gets a new id
    take_over,  ///< a replica node starts on a copied folder and keeps the ledger id
};

/// Copies settings, keys, named readers and markers. Call this after copying the text, so that no cursor points into a
/// file that the copy lacks.
/// Fails with `disk_full`, `io_failed` or `sync_failed`, or like make_folder(). An adoption also fails like
/// distrust_unverified().
/// @param end  the last message in the copy
Result<void> copy_side_files(const DataFolder& from, const DataFolder& to, CopyPurpose purpose, Sequence end);

}  // namespace anel
