// Commits the cursor of a named reader, after checking the caller's permissions and the new position.

#include <algorithm>
#include <format>

#include "common/reading/named_reader.hpp"
#include "ring/ledger/check_start.hpp"
#include "store/read/folder_reader.hpp"
#include "store/read/read_only_backup.hpp"
#include "store/read/reader_names.hpp"

namespace anel {
namespace {

std::unexpected<ReadError> refuse_name(const std::string& name, std::string_view why) {
    return read_failure(ReadFault::name_refused, std::format("the reader {} {}", name, why));
}

/// Both hints keep the reader's position. A reader that is merely removed would deliver the whole log again.
std::unexpected<ReadError> refuse_other_key(const ReaderName& reader) {
    if (reader.key.empty()) {
        return refuse_name(
            reader.name,
            std::format("was created without a key, so a key cannot use it: choose another name, or run "
                        "anel reader remove {0} and then start once at sequence {1} (--sequence {1}.. with "
                        "anel read or anel watch)",
                        reader.name, reader.committed_to.next().value));
    }
    return refuse_name(reader.name, std::format("belongs to the key {0}: choose another name, or use a key that may "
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
            name, std::format("cannot be created: the data folder already has {} named readers; {}", all.size(), hint));
    }
    const auto own = static_cast<std::size_t>(std::ranges::count(all, user.key, &ReaderName::key));
    if (user.key.empty() || own < limits::reader_names_of_key_max) return {};
    return refuse_name(
        name, std::format("cannot be created: the key {} already has {} named readers; {}", user.key, own, hint));
}

/// Builds the error for a failed commit. For feed clients, or if the disk is full, the error is reported as temporary.
/// For a local program that lacks write access, the error includes a hint.
std::unexpected<ReadError> cannot_commit(const std::string& name, const Error& error, const NameUser& user) {
    if (error.code == ErrorCode::modified_externally) return read_failure(ReadFault::name_refused, error.message());
    if (user.is_feed_client || error.code == ErrorCode::disk_full)
        return read_failure(ReadFault::unreadable, error.message());
    return refuse_name(name, std::format("cannot commit its cursor in this folder ({}): without write access, read "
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
    // Do not hand out a cursor that is past the end. The reader would silently skip new messages until the ledger
    // reached it.
    if (!request.done && found && found->committed_to > end() && !ANEL_TRY(rounds_->may_be_behind()))
        return std::unexpected{ends_before({.sequence = found->committed_to})};
    if (const auto live = check_not_backup(rounds_->ledger().folders); !live)
        return read_failure(ReadFault::name_refused, live.error().message());
    bool may_make = request.may_make;
    // A zero-byte read validates the cursor.
    if (auto checked = request.done ? read(*request.done, 0) : ReadBatch{}; !checked) {
        if (!checked.error().is_inherited(*request.done)) return forward_error(checked);
        may_make = true;  // the name may be newer than the backup that was restored
    }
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
    // A name never goes back beyond the oldest remaining file. In a deleted file it could never advance, and would
    // block retention forever.
    const auto retained = [&]() -> Result<Sequence> { return std::max(done, Sequence{ANEL_TRY(oldest()).value - 1}); };
    if (!found && request.done && may_make) {
        const auto all = ANEL_TRY(list_readers(folders));
        ANEL_TRY(check_name_limit(name, all, user));
        const auto made = make_reader(folders, {name, ANEL_TRY(retained()), user.key});
        if (!made) return cannot_commit(name, made.error(), user);
        found = ANEL_TRY(find_reader(folders, name));  // another process may have created it first
    }
    if (found && !user.may_use_readers_of(found->key)) return refuse_other_key(*found);
    // Make the reader's file durable before reading starts, because the process that created it may have died before
    // syncing the folder.
    if (found && (!request.done || may_make)) {
        if (const auto synced = sync_reader_names(folders); !synced) return cannot_commit(name, synced.error(), user);
    }
    auto committed_to = found ? std::optional{found->committed_to} : std::nullopt;
    if (request.done) {
        auto moved = found ? raise_reader(folders, name, done) : std::optional<Sequence>{};
        if (request.rewinds && moved && *moved > done) moved = lower_reader(folders, name, ANEL_TRY(retained()));
        if (!moved) return cannot_commit(name, moved.error(), user);
        if (!*moved)
            return refuse_name(name,
                               "was removed, so its cursor is not committed; restart the reader to create it again");
        committed_to = *moved;
    }
    CommittedCursor committed{.cursor = {}, .is_replica = ANEL_TRY(is_replica(folders))};
    if (committed_to) committed.cursor = Cursor{identity().id, *committed_to, 0};
    return committed;
}

}  // namespace anel
