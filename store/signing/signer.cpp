#include "store/signing/signer.hpp"

#include <algorithm>
#include <format>
#include <utility>

#include "common/base/assert.hpp"
#include "common/base/format_version.hpp"
#include "common/base/random_number.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/files/users/privilege.hpp"
#include "common/text/lines.hpp"
#include "common/text/utc_time.hpp"
#include "ring/ledger/marker.hpp"

namespace anel::signing {
namespace {

constexpr TextFormat state_format{"signer", 1};

/// Ignores backward clock jumps. Otherwise two nodes with skewed clocks would end a range whenever the token passes
/// between them.
bool is_an_hour_after(WallTime later_us, WallTime begun_us) {
    constexpr WallTime second_us = 1'000'000;
    return later_us / second_us - begun_us / second_us >= 3600;
}

/// Replaces a timestamp far in the future with the current time. Otherwise, the one-hour limit on the current range
/// would never be reached.
WallTime plausible_time(WallTime round_us) {
    const auto now = std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now().time_since_epoch());
    return std::chrono::microseconds{round_us} > now + std::chrono::hours{2} ? now.count() : round_us;
}

std::unexpected<Error> refuse_heads(const std::filesystem::path& folder, std::string_view why) {
    return failure(ErrorCode::bad_configuration, std::format("--heads {}: {}", folder.string(), why));
}

std::unexpected<Error> refuse_state(const std::filesystem::path& folder, const std::string& why) {
    return refuse_heads(folder,
                        why + "; restore the correct file, or specify an empty folder to start a new Merkle tree");
}

std::string state_text(const SignerState& state, const Head& head) {
    return std::format("{}{}\n{}\n{}\n{}\n{}", state_format.first_line(), to_text(state.cursor), state.wall_us,
                       state.range_bytes, hash_lines(state.tree.frontier()), head.note);
}

/// Parses the signer's state, and verifies its frontier and sequence number against the signed head stored with them.
Result<SignerState> parse_state(std::string_view text, const PublicKey* key) {
    const auto damaged = failure(ErrorCode::malformed, "it is damaged");
    if (!ANEL_TRY(state_format.take_first_line(text, "it"))) return damaged;
    const auto cursor = parse_cursor(take_until('\n', text));
    const auto wall_us = parse_number<WallTime>(take_until('\n', text));
    const auto bytes = parse_number(take_until('\n', text));
    const auto frontier = take_hash_lines(text);
    if (!cursor || !wall_us || !bytes || !frontier) return damaged;
    const auto head = ANEL_TRY(key != nullptr ? open_head(text, *key) : parse_unchecked_head(text));
    const auto tree = head.tree_with(*frontier);
    if (!tree || cursor->sequence != head.last()) return damaged;
    return SignerState{head.origin, *tree, *cursor, *wall_us, *bytes};
}

}  // namespace

Result<std::optional<SignerState>> read_signer_state(const std::filesystem::path& folder, const PublicKey* key) {
    const auto opened = ANEL_TRY(Folder::open_as_caller(folder));
    if (!ANEL_TRY(opened.has(signer_state_name))) return std::nullopt;
    return parse_state(ANEL_TRY(read_plain(folder / signer_state_name)), key);
}

Result<Signer> Signer::open(const std::filesystem::path& folder, SigningKey key) {
    auto opened = Folder::open_as_caller(folder);
    const auto writable = opened.and_then([](const Folder& heads) { return heads.check_access(".", W_OK); });
    if (!writable) return refuse_heads(folder, reason_of(writable.error()));
    auto locked = std::move(*opened);
    if (const auto why = lock_state(locked, "another anel sign is using it", WithoutLocks::stop))
        return refuse_heads(folder, *why);
    Signer signer{folder, std::move(locked), std::move(key)};
    ANEL_TRY(signer.load());
    return signer;
}

Result<void> Signer::load() {
    auto state = read_signer_state(folder_, &key_.public_key());
    if (!state) {
        const auto code = state.error().code;
        const auto why = std::format("{}: {}", signer_state_name, state.error().message());
        if (code == ErrorCode::malformed) return refuse_state(folder_, why);
        return code == ErrorCode::unsupported ? refuse_heads(folder_, why) : forward_error(state);
    }
    if (*state) {
        state_ = std::move(**state);
        signed_cursor_ = state_.cursor;
        newest_ = sign_head(state_.origin, state_.tree, key_);
    }
    // A change of trees may have been interrupted, so follow_restore() decides.
    return ANEL_TRY(locked_.has(restored_name)) ? Result<void>{} : check_no_later_head();
}

/// Refuses to resume if any head is newer than the saved state, because we could sign a tree that conflicts with it.
Result<void> Signer::check_no_later_head() const {
    const auto paths = ANEL_TRY(list_heads(folder_));
    for (const auto& path : paths) {
        if (!newest_)
            return refuse_state(
                folder_, std::format("the folder contains {}, but {} is missing", path.string(), signer_state_name));
        auto last = last_by_name(path);
        if (!last) {
            // An auditor's head of an earlier tree may cover withdrawn messages.
            const auto head = read_head(path, &key_.public_key());
            last = head && head->origin == state_.origin ? head->last() : Sequence{};
        }
        if (*last > newest_->last()) {
            return refuse_state(folder_, std::format("{} is older than {}", signer_state_name, path.string()));
        }
    }
    if (!newest_) return {};
    // The previous signer may have exited before syncing its state or publishing the head.
    ANEL_TRY(locked_.sync());
    ANEL_TRY(replace_file(locked_, newest_head_name, newest_->note));
    return {};
}

Result<std::optional<RestoreNote>> Signer::follow_restore(LedgerId ledger) {
    const auto restored = ANEL_TRY(read_restored(folder_, &key_.public_key()));
    if (!restored) return std::nullopt;
    ANEL_TRY(sign());
    const bool is_due = restored->ledger == ledger && (!newest_ || state_.cursor.ledger != ledger);
    const auto* kept = restored->heads.empty() ? nullptr : &restored->heads.back().head;
    if (is_due && newest_ && (newest_->last() > restored->end || (kept != nullptr && newest_->last() < kept->last())))
        return begin_anew(*restored, state_.origin);
    if (is_due && !newest_) {
        // If this was interrupted, the old state may be gone, but the note is there.
        const auto notes = ANEL_TRY(read_restores(folder_, &key_.public_key()));
        const auto own = std::ranges::find(notes, restored->tree, [](const RestoreNote& note) { return note.to.tree; });
        if (own != notes.end()) return begin_anew(*restored, own->from);
        if (kept != nullptr) return begin_anew(*restored, Lineage{restored->earlier, kept->origin}.newest());
    }
    ANEL_TRY(check_no_later_head());
    if (restored->ledger == ledger) ANEL_TRY(Marker(locked_, restored_name).remove());
    return std::nullopt;
}

// The state is written last, so a signer that is interrupted does all of this again.
Result<RestoreNote> Signer::begin_anew(const Restored& restored, const Origin& from) {
    const Origin origin{restored.ledger, restored.tree, std::min(from.first, restored.end.next())};
    const auto tree = restored.whole.value_or(restored.heads.empty() ? Tree{} : *restored.heads.back().tree);
    const Sequence pinned{origin.first.value + tree.size() - 1};
    const auto restore =
        sign_restore({from, origin, restored.time, pinned, restored.end, newest_ ? newest_->last() : Sequence{}}, key_);
    const Lineage lineage{restored.earlier, from};
    if (!std::ranges::all_of(restored.heads, [&](const KeptHead& kept) { return lineage.keeps(kept.head); }))
        return refuse_heads(folder_,
                            std::format("{} was made for the heads of another tree; remove it", restored_name));
    for (const auto& earlier : restored.earlier) ANEL_TRY(write_restore(locked_, earlier));
    ANEL_TRY(write_restore(locked_, restore));
    ANEL_TRY(put_heads_away(restore));
    for (const auto& kept : restored.heads)
        ANEL_TRY(
            write_permanent(locked_, kept.month, sign_root(origin, kept.head.size, kept.head.root, key_), kept.tree));
    if (restored.whole)
        ANEL_TRY(write_permanent(locked_, month_of(restored.time), sign_head(origin, tree, key_), tree));

    state_ = {origin, tree, {restored.ledger, pinned, 0}};
    signed_cursor_ = state_.cursor;
    newest_.reset();
    is_after_restore_ = true;
    ANEL_TRY(is_empty() ? Marker(locked_, signer_state_name).remove() : save());
    return restore;
}

/// Moves the signer's own heads of the old tree to `.earlier/TREE`, where audits do not look.
Result<void> Signer::put_heads_away(const RestoreNote& restore) const {
    Folder away = locked_;
    for (const auto& name : {std::string{".earlier"}, hash_text(restore.from.tree)}) {
        ANEL_TRY(away.add_folder(name));
        ANEL_TRY(away.sync());
        away = ANEL_TRY(away.open_folder(name));
    }
    for (const auto& path : ANEL_TRY(list_heads(folder_))) {
        const bool is_newest = path == folder_ / newest_head_name;
        if ((!is_newest && !is_signers_own(path)) || read_head(path, nullptr).value_or(Head{}).origin == restore.to)
            continue;
        const auto month = ANEL_TRY(locked_.open_folder(path.parent_path().lexically_relative(folder_)));
        if (const auto frontier = path.stem().string() + frontier_extension; ANEL_TRY(month.has(frontier)))
            ANEL_TRY(month.move(frontier, away));
        ANEL_TRY(month.move(path.filename(), away));
    }
    return locked_.sync_file_system();
}

void Signer::begin(LedgerId ledger, Sequence first) {
    ANEL_ASSERT(is_empty() && first.value > 0);
    state_.origin = {ledger, random_number(), first};
    signed_cursor_ = state_.cursor = {ledger, {first.value - 1}, 0};
}

void Signer::accept_adoption(LedgerId ledger) {
    if (are_related(ledger, state_.cursor.ledger)) signed_cursor_.ledger = state_.cursor.ledger = ledger;
}

ReadResult<void> Signer::take(const ReadBatch& batch) {
    bool begins_file = batch.begins_file.value_or(false);
    Tree grown;
    for (const auto& round : batch.rounds) {
        ANEL_ASSERT(round.first == state_.cursor.sequence.next());
        const auto wall_us = plausible_time(round.wall_us);
        const bool completes_subtree = state_.tree.size() % large_subtree_leaves + round.count >= large_subtree_leaves;
        const bool begins_range = std::exchange(begins_file, false) || completes_subtree ||
                                  state_.range_bytes >= range_bytes_max || is_an_hour_after(wall_us, state_.wall_us);
        if (begins_range && !is_empty()) ANEL_TRY(end_range());
        grown = state_.tree;
        ANEL_TRY(for_each_message(
            round, [&](const ParsedMessage& message) { grown.add(leaf_hash(message.text)); }, Erased::keep));
        std::swap(state_.tree, grown);
        state_.cursor = {state_.cursor.ledger, round.last(), round.hash};
        if (state_.range_bytes == 0) state_.wall_us = wall_us;
        state_.range_bytes += round.text.size();
    }
    return {};
}

Result<void> Signer::sign() { return state_.cursor.sequence == signed_cursor_.sequence ? Result<void>{} : save(); }

Result<void> Signer::save() {
    auto head = sign_head(state_.origin, state_.tree, key_);
    ANEL_TRY(replace_file(locked_, signer_state_name, state_text(state_, head)));
    ANEL_TRY(replace_file(locked_, newest_head_name, head.note));
    signed_cursor_ = state_.cursor;
    newest_ = std::move(head);
    if (!std::exchange(is_after_restore_, false)) return {};
    // Another restore may have replaced the file.
    return awaits_signer(folder_, state_.origin.ledger) ? Marker(locked_, restored_name).remove() : Result<void>{};
}

// It is safe to crash during this function. The saved state still shows the range as open, so after a restart, the
// signer calls this function again when it reads the next round.
Result<void> Signer::end_range() {
    ANEL_TRY(sign());
    if (state_.range_bytes == 0) return {};  // a restore has stored this head
    // A crash can leave temporary files only of the first head that we write, so list the folder only for that.
    ANEL_TRY(write_permanent(locked_, month_of(utc_text(state_.wall_us)), *newest_, state_.tree, !has_ended_range_));
    has_ended_range_ = true;
    state_.range_bytes = 0;
    return {};
}

}  // namespace anel::signing
