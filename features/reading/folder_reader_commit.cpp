// Commits the cursor of a named reader, after checking the caller's permissions and the new position.
#include <fmt/format.h>

#include <algorithm>

#include "common/reading/named_reader.hpp"
#include "features/reading/folder_reader.hpp"
#include "features/reading/read_only_backup.hpp"
#include "features/reading/reader_names.hpp"
#include "ring/ledger/check_start.hpp"

namespace anel {
namespace {

tl::unexpected<ReadError> refuse_name(const std::string& name, std::string_view why) {
    return read_failure(ReadFault::name_refused, fmt::format("the reader {} {}", name, why));
}

/// Both hints keep the reader's position. A reader that is merely removed would deliver the whole log again.
tl::unexpected<ReadError> refuse_other_key(const ReaderName& reader) {
    if (reader.key.empty()) {
        return refuse_name(reader.name,
                           fmt::format("was created without a key, so a key cannot use it: choose another name, or run "
                                       "anel reader remove {0} and then resume at sequence {1} (--sequence {1}.. with "
                                       "anel read or anel watch)",
                                       reader.name, reader.committed_to.next().value));
    }
    return refuse_name(reader.name, fmt::format("belongs to the key {0}: choose another name, or use a key that may "
                                                "use the client id {0} (anel key new NAME --ids {0})",
                                                reader.key));
}

/// Limits the number of named readers, because each one can keep retention from deleting files. The limit is lower for
/// clients that connect through the feed.
ReadResult<void> check_name_limit(const std::string& name, const std::vector<ReaderName>& all, const NameUser& user) {
    constexpr auto hint = "anel reader list shows them, and anel reader remove deletes one";
    const auto most = user.is_feed_client ? limits::reader_names_feed_max : limits::reader_names_max;
    if (all.size() >= most) {
        return refuse_name(
            name, fmt::format("cannot be created: the data folder already has {} named readers; {}", all.size(), hint));
    }
    const auto own = static_cast<std::size_t>(std::ranges::count(all, user.key, &ReaderName::key));
    if (user.key.empty() || own < limits::reader_names_of_key_max) return {};
    return refuse_name(
        name, fmt::format("cannot be created: the key {} already has {} named readers; {}", user.key, own, hint));
}

/// Builds the error for a failed commit. For feed clients, or if the disk is full, the error is reported as temporary.
/// For a local program that lacks write access, the error includes a hint.
tl::unexpected<ReadError> cannot_commit(const std::string& name, const Error& error, const NameUser& user) {
    if (error.code == ErrorCode::modified_externally) return read_failure(ReadFault::name_refused, error.message());
    if (user.is_feed_client || error.code == ErrorCode::disk_full)
        return read_failure(ReadFault::unreadable, error.message());
    return refuse_name(name, fmt::format("cannot commit its cursor in this folder ({}): without write access, read "
                                         "from a feed (ANEL_FEED_PORT)",
                                         error.message()));
}

}  // namespace

bool NameUser::may_use_readers_of(const std::string& creator) const {
    return key.empty() || key == creator || std::ranges::find(ids, creator) != ids.end();
}

ReadResult<CommittedCursor> FolderReader::commit_cursor(const CommitCursor& request, const NameUser& user) {
    const auto& name = request.name;
    if (const auto good = check_reader_name(name); !good)
        return read_failure(ReadFault::malformed, good.error().message());
    ANEL_TRY(refresh());
    auto found = ANEL_TRY(find_reader(rounds_->ledger().folders, name));
    if (found && found->is_hold()) return refuse_name(name, "is the hold of a backup: choose another name");
    if (found && found->committed_to > end())
        ANEL_TRY(refresh(found->committed_to));  // another process may have just advanced the cursor
    // Reject a cursor that is past the end. Otherwise the reader would silently skip new messages until the ledger
    // reached it.
    if (found && found->committed_to > end() && !ANEL_TRY(rounds_->may_be_behind())) {
        return tl::unexpected{ends_before({.sequence = found->committed_to}, end())};
    }
    if (const auto live = check_not_backup(rounds_->ledger().folders); !live)
        return read_failure(ReadFault::name_refused, live.error().message());
    if (request.done) ANEL_TRY(read(*request.done, 0));  // a zero-byte read validates the cursor
    // Cap the cursor at our last message, because the reader may have switched from a replica that is further ahead.
    const Sequence done = std::min(request.done.value_or(Cursor{}).sequence, end());
    // Sync the rounds before storing the cursor, so that a power cut cannot leave it pointing past the end of the
    // ledger. A stored cursor has no hash, so we could not tell if different messages later reused those sequence
    // numbers.
    if (request.done && (!found || done > found->committed_to)) {
        if (const auto synced = rounds_->make_durable_here(done); !synced)
            return cannot_commit(name, synced.error(), user);
    }
    const auto& folders = rounds_->ledger().folders;
    if (!found && request.done && request.may_make) {
        const auto all = ANEL_TRY(list_readers(folders));
        ANEL_TRY(check_name_limit(name, all, user));
        // Start no earlier than the oldest remaining file. A cursor in a deleted file could never advance, and would
        // block retention forever.
        const Sequence first = std::max(done, std::min(ANEL_TRY(rounds_->output().first_kept()).base_sequence, end()));
        const auto made = make_reader(folders, {name, first, user.key});
        if (!made) return cannot_commit(name, made.error(), user);
        found = ANEL_TRY(find_reader(folders, name));  // another process may have created it first
    }
    if (found && !user.may_use_readers_of(found->key)) return refuse_other_key(*found);
    // Make the reader's file durable before reading starts, because the process that created it may have died before
    // syncing the folder.
    if (found && (!request.done || request.may_make)) {
        if (const auto synced = sync_reader_names(folders); !synced) return cannot_commit(name, synced.error(), user);
    }
    auto committed_to = found ? std::optional{found->committed_to} : std::nullopt;
    if (request.done) {
        const auto raised = found ? raise_reader(folders, name, done) : std::optional<Sequence>{};
        if (!raised) return cannot_commit(name, raised.error(), user);
        if (!*raised)
            return refuse_name(name,
                               "was removed, so its cursor is not committed; restart the reader to create it again");
        committed_to = *raised;
    }
    CommittedCursor committed{.cursor = {}, .is_replica = ANEL_TRY(is_replica(folders))};
    if (committed_to) committed.cursor = Cursor{identity().id, *committed_to, 0};
    return committed;
}

}  // namespace anel
