// What a copy of a ledger takes from `.anel`. A new kind of file there needs a line in this list, and in docs/reference/DISK.md.
//
//                                     backup                   adoption       take-over by a replica
//     manifest.*, index/, settings    copied                   copied         copied
//     clients/, server.*, page.token  copied                   copied         copied
//     last-backup                     copied                   copied         copied
//     keys                            copied                   -              copied
//     readers/                        unless of a replica      copied         copied
//     replica, newcomer, founder      -                        -              copied
//     ledger, journal/, checkpoint/   as of one moment         made anew      made anew
//     all others                      -                        -              -
//
// backup_moment.cpp and new_ledger.cpp make the ledger, the journal and the checkpoint themselves.
#pragma once

#include "ring/ledger/journal/untrimmed_journal.hpp"
#include "ring/ledger/output/manifest_file.hpp"

namespace anel {

/// Whether this is a replica, or a backup that may have come from one.
[[nodiscard]] Result<bool> may_be_of_replica(FileSystem& files, const Folders& folders);

/// Whether this is the name of output.txt, of a rotated file or of an archive.
[[nodiscard]] inline bool is_text_name(const std::string& name) { return name == output_name || rotated_number(name); }

enum class CopyPurpose {
    backup,
    adoption,   ///< the copy gets a new id
    take_over,  ///< a replica continues in a copied folder, under the same id
};

/// Copies the manifest and the index. Do this before the text: retention removes an index after its text, so any text
/// that is still there afterwards has its index in the copy.
/// @param newest_index  from hold_index(), for the last file of the manifest
[[nodiscard]] Result<void> copy_text_metadata(const LedgerView& from, const Folders& to, const Manifest& manifest,
                                              const Descriptor& newest_index);

/// Copies settings, keys, named readers and markers. Do this after the text, so that no reader is in a file that the copy lacks.
/// @param end  the last message of the copy
[[nodiscard]] Result<void> copy_side_files(const LedgerView& from, const Folders& to, CopyPurpose purpose,
                                           Sequence end);

}  // namespace anel
