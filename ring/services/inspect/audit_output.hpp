// The part of an audit that needs no journal: which files the output has, and whether their old text fits its
// checksums.
#pragma once

#include "ring/services/inspect/audit.hpp"

namespace anel {

/// The oldest files may be missing, but none between others. Files that end before `from` are left out.
[[nodiscard]] Result<void> audit_manifest(const Folders& folders, const OutputReader& output, const TextEnd& from,
                                          AuditReport& report);

/// Checks text and index from `from` up to where the journal begins, except for files that were removed.
[[nodiscard]] Result<void> audit_older_text(const LedgerView& view, const OutputReader& output,
                                            const std::optional<CheckpointMark>& mark, const TextEnd& from,
                                            const TextEnd& journal_begin, const Progress& progress,
                                            AuditReport& report);

/// Compares each word index with the messages of its archive. A missing one is no finding.
void audit_word_indexes(const LedgerView& view, AuditScope scope, const Progress& progress, AuditReport& report);

/// Fills in the message and hint of findings about text and index, and drops those about an index that retention has
/// removed.
[[nodiscard]] Result<void> explain_findings(const LedgerView& view, const OutputReader& output, AuditReport& report);

}  // namespace anel
