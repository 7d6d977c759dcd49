#include "ring/ledger/opened_ledger.hpp"

#include "ring/ledger/check_start.hpp"

namespace anel {

Result<OpenedLedger> open_to_read(const KnownLedger& ledger, MissingOutput missing) {
    return open_ledger(ANEL_TRY(DataFolder::open(ledger.folder, Intent::read)), missing, ledger.manifest);
}

Result<OpenedLedger> open_ledger(DataFolder folders, MissingOutput missing, const Manifest& known) {
    auto file = folders.has_ledger() ? ANEL_TRY(LedgerFile::open(folders, false)) : std::nullopt;
    if (!file) return ledger_is_missing(folders);
    ANEL_TRY(check_inner_folders(folders));
    const auto boot = ANEL_TRY(this_boot());
    auto mark = ANEL_TRY(newest_mark(folders, file->identity().id));
    auto output = ANEL_TRY(OutputReader::open(folders, known));
    if (!output && missing == MissingOutput::refuse) return output_is_missing(folders);
    if (!output) output = ANEL_TRY(OutputReader::open_without_newest(folders));
    return OpenedLedger{std::move(folders), std::move(*file), std::move(mark), std::move(*output), boot};
}

}  // namespace anel
