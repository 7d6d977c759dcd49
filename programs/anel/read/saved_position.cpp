#include "programs/anel/read/saved_position.hpp"

#include <format>

#include "client/src/clock.hpp"
#include "common/os/clock.hpp"
#include "programs/anel/read/stopping.hpp"

namespace anel::command {

std::string out_of_range_text(const Bounds& bounds) {
    return std::format("the ledger currently ends at sequence {}{}", bounds.end.value,
                       bounds.is_replica ? "; this is one machine's copy, and others may have more" : "");
}

SavedPosition::SavedPosition(ReadOptions& options, NamedReader::Warn warn)
    : source_{*options.source},
      file_{options.cursor_file ? &*options.cursor_file : nullptr},
      warn_{std::move(warn)},
      only_looks_{options.only_counts_backlog()} {
    if (!options.reader.empty())
        named_.emplace(source_, options.reader, options.truth, warn_, client::generation_after);
}

ReadResult<void> SavedPosition::resume(Selection& selection) {
    if (!named_) return {};
    ANEL_TRY(await([&](auto wait) { return named_->fetch(wait); }));
    selection.resume(named_->start());
    // A cursor is routinely a little ahead of its name, but a sequence may be left over from the first run.
    const auto* first = std::get_if<Sequence>(&selection.start);
    if (only_looks_ && !named_->committed())
        warn_(std::format("there is no reader {} yet, so this counts what it would read", named_->name()));
    if (only_looks_) {
        named_.reset();
        file_ = nullptr;
    } else if (const auto& at = named_->committed(); first != nullptr && at && at->sequence.next() < *first) {
        warn_(std::format("--sequence makes the reader {} skip {}", named_->name(),
                          sequences_text(at->sequence.next(), {first->value - 1})));
    }
    return {};
}

ReadResult<void> SavedPosition::begin(const Cursor& start, const Bounds& bounds) {
    if (named_) ANEL_TRY(take_name(start, bounds));
    delivered_ = start;
    if (start.sequence > bounds.end) saved_ = start;  // do not save a cursor that is past the end
    return save();
}

ReadResult<void> SavedPosition::take_name(const Cursor& start, const Bounds& bounds) {
    const bool is_new = !named_->committed();
    // Reject a cursor that is past the end of the ledger, because the commit would silently move it back to the end.
    // Allow it if the reader may have obtained it from another replica that is ahead of this one. The committed cursor
    // was already checked when it was fetched.
    const Sequence end = std::max(bounds.end, named_->committed().value_or(Cursor{}).sequence);
    if (start.sequence > end && !(bounds.is_replica && (start.hash != 0 || !is_new))) {
        return read_failure(ReadFault::malformed,
                            std::format("the reader {} cannot begin with sequence {}: {}", named_->name(),
                                        start.sequence.next().value, out_of_range_text(bounds)));
    }
    ANEL_TRY(await_commit(start));
    if (is_new)
        warn_(std::format("created reader {}, starting at sequence {}", named_->name(), start.sequence.next().value));
    return {};
}

ReadResult<void> SavedPosition::await_commit(const Cursor& cursor) {
    ANEL_TRY(await([&](auto wait) { return named_->commit_cursor(cursor, wait); }));
    return {};
}

ReadResult<void> SavedPosition::advance(const Cursor& delivered) {
    delivered_ = delivered;
    return steady_now() >= save_at_ ? save() : ReadResult<void>{};
}

ReadResult<void> SavedPosition::save_now(const Cursor& delivered) {
    delivered_ = delivered;
    ANEL_TRY(save());
    return named_ ? await_commit(delivered) : ReadResult<void>{};
}

ReadResult<void> SavedPosition::save() {
    constexpr std::chrono::milliseconds save_every{200};
    if (!delivered_ || (file_ == nullptr && !named_)) return {};
    if (std::exchange(saved_, delivered_) != delivered_) {
        save_at_ = steady_now() + save_every;
        // Sync standard output before saving the cursor. Otherwise, after a power loss, the cursor could point past
        // messages that never reached the disk.
        if (!sync_out()) {
            delivered_.reset();
            return output_cut_off();
        }
        if (file_ != nullptr) ANEL_TRY(file_->save(*delivered_));
    }
    if (!named_) return {};
    const bool had_error = !named_->last_error().empty();
    ANEL_TRY(named_->commit_if_due(*delivered_, steady_now()));
    if (!had_error && !named_->last_error().empty()) warn_(named_->last_error() + "; still trying");
    return {};
}

ReadResult<void> SavedPosition::close() {
    source_.report_outages();
    ANEL_TRY(save());
    while (named_ && delivered_) {
        auto committed = named_->commit_cursor(*delivered_, read_slice);
        if (committed && *committed) break;
        if (committed) continue;
        if (!is_final(committed.error().fault))
            committed.error().text += "; the last cursor was not committed, so the next run will repeat some messages";
        return forward_error(committed);
    }
    return {};
}

}  // namespace anel::command
