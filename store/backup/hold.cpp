#include "store/backup/hold.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "common/text/escape.hpp"
#include "ring/ledger/data_folder.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/reader_names.hpp"
#include "store/retention/backup_failures.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

/// Every way to write a path must give the same text, and nodes must be able to show it.
std::string text_of_path(const std::filesystem::path& target) {
    std::string text;
    append_escaped(text, place_of_folder(target));
    return text;
}

}  // namespace

Result<std::string> hold_name_of(const std::filesystem::path& target) {
    const auto backup = ANEL_TRY(DataFolder::open(target, Intent::inspect));
    const auto series = ANEL_TRY(read_contents(backup)).value_or(BackupContents{}).series;
    return std::format("{}-{:08x}", name_for_target(text_of_path(target)), series >> 32U);
}

Result<void> make_hold(const Folders& folders, const std::filesystem::path& target, Round round, Sequence sequence) {
    const auto name = ANEL_TRY(hold_name_of(target));
    ANEL_TRY(remove_reader(folders, name));
    return make_reader(folders, {name, sequence, {}, text_of_path(target), round});
}

BackupHold::BackupHold(std::filesystem::path folder, const std::filesystem::path& target)
    : folder_{std::move(folder)}, target_{target}, path_{text_of_path(target)}, stem_{name_for_target(path_)} {}

void BackupHold::change(const std::function<Result<void>(const Folders&)>& step) {
    const auto done = DataFolder::open(folder_, Intent::inspect).and_then([&](const DataFolder& folders) {
        return folders.allows(Intent::commit) ? step(folders) : Result<void>{};
    });
    if (!done) error_ = done.error();
}

void BackupHold::keep_everything() {
    keeps_everything_ = true;
    change([&](const Folders& folders) { return make_reader(folders, {stem_, {}, {}, path_, {}}); });
}

void BackupHold::move_to(Round round, Sequence sequence) {
    const auto name = hold_name_of(target_).value_or("");
    if (name.empty()) return;  // the update repairs a damaged list of contents, and we are called again
    error_.reset();
    change([&](const Folders& folders) -> Result<void> {
        if (!ANEL_TRY(raise_reader(folders, name, sequence, round))) {
            ANEL_TRY(make_reader(folders, {name, sequence, {}, path_, round}));
            created_ = name;
        }
        // A damaged backup begins a new series.
        if (!name_.empty() && name_ != name) ANEL_TRY(remove_reader(folders, name_));
        name_ = name;
        ANEL_TRY(remove_reader(folders, stem_));
        others_.clear();
        const auto readers = ANEL_TRY(list_readers(folders));
        for (const auto& reader : readers) {
            if (reader.backup == path_ && reader.name != name) others_.push_back(reader.name);
        }
        return {};
    });
}

void BackupHold::finish(const std::optional<Error>& failure) {
    change([&](const Folders& folders) -> Result<void> {
        if (!failure) return clear_backup_failures(folders, path_);
        if (keeps_everything_) ANEL_TRY(remove_reader(folders, stem_));
        const bool is_listed =
            std::ranges::contains(ANEL_TRY(read_copies(folders)), place_of_folder(target_), &ListedCopy::place);
        return record_backup_failure(folders, path_, is_listed, failure->message());
    });
}

}  // namespace anel
