// Checks that the ledger has the history of a reader's cursor (docs/internals/design.md, promise S7).
#include <format>

#include "store/read/folder_reader.hpp"

namespace anel {

ReadResult<Cursor> FolderReader::check(const Cursor& cursor) {
    if (cursor.ledger == LedgerId{} || cursor.ledger == identity().id) return check_history(cursor);
    return std::unexpected{other_ledger(cursor)};
}

ReadResult<Cursor> FolderReader::check_history(const Cursor& cursor) {
    const auto at = cursor.sequence.value;
    const auto entry = at > 0 && cursor.sequence <= end() ? ANEL_TRY(round_of(cursor.sequence)) : std::nullopt;
    const Cursor found{identity().id, cursor.sequence, entry ? entry->hash : cursor.hash};
    if (cursor.hash == 0 || (entry && entry->hash == cursor.hash)) return found;
    if (entry) {
        return std::unexpected{other_history(std::format(
            "the message at the reader's position (sequence {}) has changed, and the ledger ends at sequence {}", at,
            end().value))};
    }
    // The cursor cannot be verified because its file was deleted, so accept it. If the next message is gone too, the
    // next read will report an error.
    if (cursor.sequence <= end() && ANEL_TRY(rounds_->output().is_removed(file_of(cursor.sequence)))) return found;
    if (cursor.sequence <= end()) {
        return read_failure(ReadFault::damaged,
                            std::format("the reader's cursor at sequence {} cannot be checked, because {} has no "
                                        "entry for it: restore that file",
                                        at, index_name(file_of(cursor.sequence).number)),
                            cursor.sequence.next());
    }
    if (ANEL_TRY(rounds_->may_be_behind())) return found;
    return std::unexpected{ends_before(cursor)};
}

ReadError FolderReader::other_ledger(const Cursor& cursor) {
    const auto refuse = [&](std::string_view why, Sequence resume = {}) {
        return ReadError{
            ReadFault::other_ledger,
            std::format("the reader is at sequence {} of ledger {:016x}, but this is ledger {:016x}, which "
                        "ends at sequence {}: {}",
                        cursor.sequence.value, cursor.ledger.value, identity().id.value, end().value, why),
            resume};
    };
    const auto shares_up_to = [&](Sequence last) {
        return refuse(std::format("this ledger was created by a restore or repair, and the two have the same messages "
                                  "up to sequence {}, so go on at sequence {}",
                                  last.value, last.next().value),
                      last.next());
    };
    if (!are_related(cursor.ledger, identity().id)) return refuse("it belongs to another ring");
    const auto left = identity().left(cursor.ledger);
    if (left && *left < cursor.sequence) return shares_up_to(*left);
    auto checked = check_history(cursor);
    if (!left && cursor.sequence > end()) checked = std::unexpected{ends_before(cursor)};
    if (checked && left) return shares_up_to(cursor.sequence);
    // The reader's ledger may have been restored from this one, which then has the messages that the restore gave up.
    if (checked) {
        return refuse(
            std::format("one of them was created by a restore or repair, and this may be the older one. If it "
                        "is the right one, go on at sequence {}",
                        cursor.sequence.next().value));
    }
    // With this `resume`, `other_ledger` would tell the reader to continue.
    const auto& error = checked.error();
    const bool keeps_code = error.fault != ReadFault::other_history || error.resume == cursor.sequence.next();
    return keeps_code ? error : refuse(error.text, error.resume);
}

ReadError FolderReader::ends_before(const Cursor& cursor) const {
    return other_history(std::format("the ledger ends with {}, and no longer has {} that the reader already received",
                                     end().value, sequences_text(end().next(), cursor.sequence)));
}

/// A snapshot leaves no trace of where it ended, and new messages may have reused any sequence number since.
ReadError FolderReader::other_history(std::string_view what) const {
    const Sequence resume = oldest().value_or(Sequence{1});
    return {ReadFault::other_history,
            std::format("a backup or a snapshot was restored: {}; earlier messages may have changed too, so go on at "
                        "sequence {} to miss none",
                        what, resume.value),
            resume};
}

}  // namespace anel
