#include "store/backup/decisions.hpp"

#include <algorithm>
#include <format>
#include <map>
#include <ranges>
#include <set>

#include "ring/ledger/last_backup.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/reader_names.hpp"
#include "store/retention/backup_failures.hpp"
#include "store/verify/backup_contents.hpp"

namespace anel {
namespace {

/// A place that may know decisions.
struct Source {
    DataFolder folders;
    bool is_old_folder = false;
    std::optional<LedgerIdentity> identity{};  ///< unset if that file is damaged
    std::optional<Round> last_round{};         ///< unset if the journal is damaged
    Sequence shared{};                         ///< the last message that it has in common with the restored folder
    Result<std::set<std::string>> unverified{};

    [[nodiscard]] bool vouches_for(const std::string& path) const { return unverified && !unverified->contains(path); }
};

Source inspect_source(const DataFolder& folders, bool is_old_folder, FolderReader& restored) {
    Source source{.folders = folders, .is_old_folder = is_old_folder, .unverified = unverified_side_files(folders)};
    if (const auto file = LedgerFile::open(folders, false).value_or(std::nullopt)) {
        source.identity = file->identity();
        source.shared = std::min(shared_by_ancestry(restored.identity(), *source.identity), restored.end());
    }
    if (FolderReader reader{folders.path}; reader.refresh()) {
        source.last_round = reader.last_round();
        source.shared = last_shared(restored, reader).value_or(source.shared);
    }
    return source;
}

/// The data folder is the newest, unless it is known to be behind a backup, as after the rollback of a snapshot.
bool is_newer(const Source& one, const Source& other) {
    const bool have_one_ledger = one.identity && other.identity && one.identity->id == other.identity->id;
    if (have_one_ledger && one.last_round && other.last_round && one.last_round != other.last_round)
        return one.last_round > other.last_round;
    if (one.is_old_folder || other.is_old_folder) return one.is_old_folder;
    if (one.identity && other.identity && one.identity->left(other.identity->id)) return true;
    if (one.identity && other.identity && other.identity->left(one.identity->id)) return false;
    const auto written = [](const Source& source) {
        return source.folders.anel.times_of("ledger").value_or(FileTimes{}).modified_ns;
    };
    return written(one) > written(other);
}

std::uint64_t more_generous(std::uint64_t one, std::uint64_t other) {
    return one == 0 || other == 0 ? 0 : std::max(one, other);
}

class DecisionKeeper {
public:
    explicit DecisionKeeper(const std::filesystem::path& restored) : reader_{restored} {}

    ReadResult<KeptDecisions> run(const DecisionSources& places) {
        ANEL_TRY(reader_.refresh());
        to_ = reader_.folders();
        const auto keys_before = ANEL_TRY(client_keys());
        const auto cursors_before = ANEL_TRY(cursors());
        const auto backup = inspect_source(places.backup, false, reader_);
        settings_ = read_settings(to_).value_or(OutputSettings{});
        listed_ = read_erased(to_).value_or(SequenceSet{});
        ANEL_TRY(take_erasures(backup));
        for (const auto& source : oldest_first(places)) {
            ANEL_TRY(take_erasures(source));
            if (source.is_old_folder) ANEL_TRY(take_records_of_backups(source));
            if (!is_newer(source, backup)) continue;
            kept_.newest = source.folders.path;
            ANEL_TRY(take_keys(source));
            ANEL_TRY(take_readers(source));
            note_limits(source);
        }
        kept_.was_closed = places.replaces_closed_log && !ANEL_TRY(keys_are_needed(to_));
        if (kept_.was_closed) ANEL_TRY(close_ring());
        ANEL_TRY(write_erasure(to_, erased_list_name, {listed_}));
        if (kept_.limits) {
            settings_.retention = *kept_.limits;
            ANEL_TRY(replace_settings(to_, settings_));
        }
        kept_.lacks_proof = std::ranges::any_of(ANEL_TRY(read_stored_records(to_)), [&](const StoredRecord& record) {
            const Sequence last = reader_.identity().left(record.ledger).value_or(Sequence{});
            return record.proof.empty() && record.erasure.copy == LedgerId{} && record.sequence > last &&
                   !record.erasure.sequences.within({1}, last).empty();
        });
        kept_.limits_in_force = settings_.retention;
        const auto keys = ANEL_TRY(client_keys());
        for (const auto& name : differing(keys_before, keys))
            (keys.contains(name) ? kept_.newer_keys : kept_.revoked_keys).push_back(name);
        kept_.readers = differing(cursors_before, ANEL_TRY(cursors()));
        return kept_;
    }

private:
    std::vector<Source> oldest_first(const DecisionSources& places) {
        std::vector<Source> sources;
        const auto add = [&](const DataFolder& folders, bool is_old_folder) {
            auto source = inspect_source(folders, is_old_folder, reader_);
            const bool is_ours = source.identity ? are_related(source.identity->id, reader_.identity().id)
                                                 : is_old_folder && had_ledger(folders);
            if (!is_ours) return;
            kept_.has_old_folder = kept_.has_old_folder || is_old_folder;
            // Copies of different histories have no strict order, which sorting would need.
            const auto later =
                std::ranges::find_if(sources, [&](const Source& other) { return is_newer(other, source); });
            sources.insert(later, std::move(source));
        };
        for (const auto& backup : places.other_backups) add(backup, false);
        if (places.old_folder) add(*places.old_folder, true);
        return sources;
    }

    static bool had_ledger(const DataFolder& folders) { return folders.has_ledger() || folders.anel.find("journal"); }

    template <class Map>
    static std::vector<std::string> differing(const Map& before, const Map& after) {
        Map changed;
        std::ranges::set_symmetric_difference(before, after, std::inserter(changed, changed.end()));
        return changed | std::views::keys | std::ranges::to<std::vector>();
    }

    void ignore(const Source& source, const std::string& name) {
        kept_.ignored.push_back((source.folders.path / ledger_folder / name).string());
    }

    // --- erasures --------------------------------------------------------------------------------

    Result<void> take_erasures(const Source& source) {
        SequenceSet listed;
        for (const auto* name : {erased_list_name, erasing_name}) {
            if (const auto erasure = read_erasure(source.folders, name)) listed.add(erasure->sequences);
            else ignore(source, name);
        }
        const auto records = read_stored_records(source.folders).value_or(std::vector<StoredRecord>{});
        listed_.add(listed.within({1}, source.shared));
        // A record names its ledger, so it counts even if the list or the ledger's own file is damaged.
        const auto last_in = [](const LedgerIdentity& ledger, LedgerId id) {
            return ledger.id == id ? Sequence{INT64_MAX} : ledger.left(id).value_or(Sequence{});
        };
        for (const auto& [ledger, sequence, erasure, proof] : records) {
            if (erasure.copy != LedgerId{}) continue;
            const auto named =
                source.identity ? erasure.sequences.within({1}, last_in(*source.identity, ledger)) : erasure.sequences;
            const auto kept = named.within({1}, source.identity ? source.shared : last_in(reader_.identity(), ledger));
            listed_.add(kept);
            if (kept != named && !std::ranges::contains(kept_.erased_lost, erasure.reason))
                kept_.erased_lost.push_back(erasure.reason);
        }
        if (source.identity && kept_.erased_lost.empty() && listed.first_from(source.shared.next()))
            kept_.erased_lost.emplace_back();
        return add_stored_records(to_, records);
    }

    // --- backups ---------------------------------------------------------------------------------

    /// Backups that are out of reach now keep their holds, and their failures stay in the status.
    Result<void> take_records_of_backups(const Source& source) {
        const auto& from = source.folders;
        for (auto hold : list_readers(from).value_or(std::vector<ReaderName>{})) {
            hold.committed_to = std::min(hold.committed_to, source.shared);
            if (hold.is_hold()) ANEL_TRY(make_reader(to_, hold));
        }
        static_cast<void>(copy_backup_failures(from, to_));
        for (const auto* name : {last_upload_file, last_audit_file}) {
            if (const auto time = read_backup_time(from.anel, name)) ANEL_TRY(write_backup_time(to_.anel, name, *time));
        }
        if (const auto word = read_key_file(from.anel, offsite_erased_name).value_or(""); !word.empty())
            ANEL_TRY(replace_file(to_.anel, offsite_erased_name, word));
        return {};
    }

    // --- keys ------------------------------------------------------------------------------------

    static std::string path_of_key(const std::string& client) {
        return std::format("{}/{}.key", clients_folder, client);
    }

    Result<std::map<std::string, std::string>> client_keys() const {
        std::map<std::string, std::string> keys;
        for (const auto& name : ANEL_TRY(clients_with_keys(to_)))
            keys[name] = ANEL_TRY(read_key_file(to_.anel, path_of_key(name)));
        return keys;
    }

    Result<void> take_key(const Source& source, const std::string& path, const Folder& folder) {
        if (source.folders.anel.has(path) == false) return {};
        const auto text = read_key_file(source.folders.anel, path).value_or("");
        const auto key = parse_certificate(text);
        const bool is_intact = path == page_token_file.name
                                   ? text.ends_with('\n')
                                   : key && (path != server_secret || !key->secret_key.empty());
        if (!is_intact || !source.vouches_for(path)) {
            ignore(source, path);
        } else if (text != ANEL_TRY(read_key_file(to_.anel, path))) {
            const auto name = std::filesystem::path{path}.filename().string();
            auto file = ANEL_TRY(new_key_file(folder, name, text));
            ANEL_TRY(file.replace(name));
        }
        return {};
    }

    /// An empty `clients` closes the ring only together with a key pair.
    Result<void> close_ring() {
        ANEL_TRY(make_folder(to_, to_.anel, clients_folder));
        ANEL_TRY(server_certificate(to_));
        return {};
    }

    Result<void> take_keys(const Source& source) {
        const auto& from = source.folders;
        const auto is_closed = keys_are_needed(from);
        const auto clients = clients_with_keys(from);
        if (!is_closed || !clients || !source.vouches_for(clients_folder)) {
            ignore(source, clients_folder);
            return {};
        }
        kept_.stays_closed = !*is_closed && ANEL_TRY(keys_are_needed(to_));
        ANEL_TRY(take_key(source, page_token_file.name, to_.anel));
        if (kept_.stays_closed && !from.anel.find(opened_marker)) {
            kept_.stays_closed = false;
            ignore(source, clients_folder);
            return {};
        }
        kept_.has_newest_keys = source.is_old_folder;
        if (*is_closed) {
            const auto folder = ANEL_TRY(make_folder(to_, to_.anel, clients_folder));
            for (const auto* name : {server_secret, server_public}) ANEL_TRY(take_key(source, name, to_.anel));
            for (const auto& name : *clients) ANEL_TRY(take_key(source, path_of_key(name), folder));
            if (!ANEL_TRY(keys_are_needed(to_))) ANEL_TRY(close_ring());
        }
        for (const auto& name : ANEL_TRY(clients_with_keys(to_))) {
            if (!std::ranges::contains(*clients, name) && source.vouches_for(path_of_key(name)))
                ANEL_TRY(revoke_key(to_, name));
        }
        return {};
    }

    // --- limits and readers ----------------------------------------------------------------------

    /// A mistaken limit may be the reason for the restore, so none gets stricter.
    void note_limits(const Source& source) {
        const auto settings = read_settings(source.folders);
        if (!settings || !source.vouches_for("settings")) return ignore(source, "settings");
        if (!source.folders.anel.find("settings")) return;
        const auto& own = settings_.retention;
        const RetentionLimits limits{more_generous(own.bytes, settings->retention.bytes),
                                     more_generous(own.days, settings->retention.days)};
        kept_.limits = limits != own ? std::optional{limits} : std::nullopt;
    }

    Result<std::map<std::string, Sequence>> cursors() const {
        std::map<std::string, Sequence> all;
        for (const auto& reader : ANEL_TRY(list_readers(to_))) {
            if (!reader.is_hold() && !reader.name.starts_with(signer_name_prefix))
                all[reader.name] = reader.committed_to;
        }
        return all;
    }

    Result<void> take_readers(const Source& source) {
        const auto readers = list_readers(source.folders);
        if (!readers || !source.identity) return {};
        const auto is_intact = [&](const std::string& name) {
            const auto path = std::format("{}{}", readers_prefix, name);
            const auto file = source.folders.anel.find(path);
            const bool is_whole = source.vouches_for(path) && (!file || file->bytes >= MappedPage::bytes);
            if (!is_whole) ignore(source, path);
            return is_whole;
        };
        const auto own = ANEL_TRY(cursors());
        for (const auto& name : own | std::views::keys) {
            if (!std::ranges::contains(*readers, name, &ReaderName::name) && is_intact(name))
                ANEL_TRY(remove_reader(to_, name));
        }
        for (auto reader : *readers) {
            if (reader.is_hold() || !is_intact(reader.name)) continue;
            reader.committed_to = std::min(reader.committed_to, source.shared);
            ANEL_TRY(remove_reader(to_, reader.name));
            ANEL_TRY(make_reader(to_, reader));
        }
        return {};
    }

    FolderReader reader_;
    DataFolder to_;
    OutputSettings settings_;  ///< the backup's
    SequenceSet listed_;
    KeptDecisions kept_;
};

}  // namespace

ReadResult<KeptDecisions> keep_decisions(const std::filesystem::path& restored, const DecisionSources& sources) {
    return DecisionKeeper{restored}.run(sources);
}

}  // namespace anel
