#include "store/signing/signer.hpp"

#include <cstring>
#include <format>
#include <utility>

#include "common/base/assert.hpp"
#include "common/base/format_version.hpp"
#include "common/base/random_number.hpp"
#include "common/files/io/state_lock.hpp"
#include "common/text/lines.hpp"
#include "common/text/utc_time.hpp"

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

std::string state_text(const SignerState& state, const Head& head) {
    return std::format("{}{}\n{}\n{}\n{}\n{}", state_format.first_line(), to_text(state.cursor), state.wall_us,
                       state.range_bytes, hash_lines(state.tree.frontier()), head.note);
}

/// Parses the signer's state, and verifies its frontier and sequence number against the signed head stored with them.
Result<SignerState> parse_state(std::string_view text, const PublicKey& key) {
    const auto damaged = failure(ErrorCode::malformed, "it is damaged");
    if (!ANEL_TRY(state_format.take_first_line(text, "it"))) return damaged;
    const auto cursor = parse_cursor(take_until('\n', text));
    const auto wall_us = parse_number<WallTime>(take_until('\n', text));
    const auto bytes = parse_number(take_until('\n', text));
    const auto frontier = take_hash_lines(text);
    if (!cursor || !wall_us || !bytes || !frontier) return damaged;
    const auto head = ANEL_TRY(open_head(text, key));
    const auto tree = head.tree_with(*frontier);
    if (!tree || cursor->sequence != head.last()) return damaged;
    return SignerState{head.origin, *tree, *cursor, *wall_us, *bytes};
}

}  // namespace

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
    const auto refuse = [&](const std::string& why) {
        return refuse_heads(folder_,
                            why + "; restore the correct file, or specify an empty folder to start a new Merkle tree");
    };
    if (ANEL_TRY(locked_.has(signer_state_name))) {
        const auto text = ANEL_TRY(read_whole(folder_ / signer_state_name));
        auto state = parse_state(text, key_.public_key());
        if (!state) {
            const auto why = std::format("{}: {}", signer_state_name, state.error().message());
            return state.error().code == ErrorCode::unsupported ? refuse_heads(folder_, why) : refuse(why);
        }
        state_ = std::move(*state);
        signed_cursor_ = state_.cursor;
        newest_ = sign_head(state_.origin, state_.tree, key_);
    }
    // Refuse to resume if any head is newer than the saved state, because we could sign a tree that conflicts with it.
    const auto paths = ANEL_TRY(list_heads(folder_));
    for (const auto& path : paths) {
        if (!newest_)
            return refuse(std::format("the folder contains {}, but {} is missing", path.string(), signer_state_name));
        auto last = last_by_name(path);
        if (!last) last = read_head(path, &key_.public_key()).transform(&Head::last).value_or(Sequence{});
        if (*last > newest_->last()) {
            return refuse(std::format("{} is older than {}", signer_state_name, path.string()));
        }
    }
    if (!newest_) return {};
    // The previous signer may have exited before syncing its state or publishing the head.
    ANEL_TRY(locked_.sync());
    ANEL_TRY(replace_file(locked_, newest_head_name, newest_->note));
    return {};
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

Result<void> Signer::sign() {
    if (state_.cursor.sequence == signed_cursor_.sequence) return {};
    auto head = sign_head(state_.origin, state_.tree, key_);
    ANEL_TRY(replace_file(locked_, signer_state_name, state_text(state_, head)));
    ANEL_TRY(replace_file(locked_, newest_head_name, head.note));
    signed_cursor_ = state_.cursor;
    newest_ = std::move(head);
    return {};
}

// It is safe to crash during this function. The saved state still shows the range as open, so after a restart, the
// signer calls this function again when it reads the next round.
Result<void> Signer::end_range() {
    ANEL_TRY(sign());
    const auto month = utc_text(state_.wall_us).substr(0, std::strlen("2026-12"));
    ANEL_TRY(locked_.add_folder(month));
    ANEL_TRY(locked_.sync());
    const auto folder = ANEL_TRY(locked_.open_folder(month));
    const auto stem = std::format("{:020}", newest_->last().value);
    // A crash can leave temporary files only of the first head that we write, so list the folder only for that.
    const auto write = [&](const std::string& name, std::string_view text) -> Result<void> {
        auto file = ANEL_TRY(NewFile::create(folder, {.kind = name, .sweeps = !has_ended_range_}));
        ANEL_TRY(file.append({as_bytes(text)}));
        return file.replace(name);
    };
    ANEL_TRY(write(stem + frontier_extension, hash_lines(state_.tree.frontier())));
    ANEL_TRY(write(stem + head_extension, newest_->note));
    has_ended_range_ = true;
    state_.range_bytes = 0;
    return {};
}

}  // namespace anel::signing
