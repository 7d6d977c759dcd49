// The signer adds messages to a hash tree. It writes signed heads, which record the tree's size and root, to a folder.
//
// The signer never signs two conflicting trees with the same origin (the tree's identifier). Before publishing a head,
// it durably saves the head, the tree's frontier and its read cursor in one file. All later heads extend the saved
// tree, even if the ledger is modified.
//
// Each new head overwrites the previous one. In addition, the signer divides the messages into ranges, and permanently
// keeps the last head of each range. A permanent head is stored with its frontier, so that audits and proofs can start
// from it. A new range starts with each output file, because retention deletes whole files. Ranges are also limited to
// about one hour of messages and 16 MiB, so that audits can narrow down a mismatch and proofs are quick to build.
#pragma once

#include <filesystem>
#include <optional>

#include "store/signing/restored.hpp"

namespace anel::signing {

inline constexpr std::uint64_t range_bytes_max = 16 * 1024 * 1024;
/// A range also ends just before the round that completes a subtree with this many leaves, or a larger one. A
/// consistency proof needs the roots of such subtrees, and can then compute each from one frontier and one round.
inline constexpr std::uint64_t large_subtree_leaves = 128 * 1024;

/// The state that a signer needs to resume.
struct SignerState {
    Origin origin;
    Tree tree;
    Cursor cursor;                  ///< the position after the tree's last message
    WallTime wall_us = 0;           ///< the time of the first message since the last permanent head
    std::uint64_t range_bytes = 0;  ///< bytes of text since the last permanent head
};

/// Returns nullopt if the heads folder has no state. Fails with `bad_configuration` if that is unreadable, with `malformed`
/// if it is damaged or was not signed by `key`, or with `unsupported`.
/// @param key  if null, the signature is not checked
Result<std::optional<SignerState>> read_signer_state(const std::filesystem::path& folder, const PublicKey* key);

class Signer {
public:
    /// Locks an existing folder and resumes from its newest head, if any. Fails with `bad_configuration` if another
    /// signer is using the folder, the heads were signed with another key, or the state is missing or older than a
    /// head.
    /// Also fails like sign().
    static Result<Signer> open(const std::filesystem::path& folder, SigningKey key);

    /// Acts on a `.restored` for this ledger, if there is one. Call it whenever the ledger may have changed. If signed
    /// messages were lost, it begins a new tree with the heads that still hold, and returns the note that says so.
    /// Fails like open() or read_restored().
    Result<std::optional<RestoreNote>> follow_restore(LedgerId ledger);

    /// Whether the tree has no messages yet. Call begin() if this is true, unless follow_restore() has begun a tree.
    [[nodiscard]] bool is_empty() const { return state_.tree.size() == 0; }
    void begin(LedgerId ledger, Sequence first);
    /// Switches to `ledger` if `anel repair --adopt` derived it from the current ledger, and does nothing otherwise.
    /// The next read checks the cursor's hash, which detects whether the new ledger is missing any signed messages.
    void accept_adoption(LedgerId ledger);

    /// Adds the messages that follow cursor(). An error never leaves a round partially added.
    /// Fails with `damaged` if a round cannot be parsed, or with `unreadable` if a head cannot be written.
    ReadResult<void> take(const ReadBatch& batch);
    /// Writes a head for all messages added so far, unless the newest head already covers them.
    /// Fails with `disk_full`, `io_failed` or `sync_failed`.
    Result<void> sign();

    [[nodiscard]] const Cursor& cursor() const { return state_.cursor; }
    /// The position after the last signed message. The signer no longer needs any messages before this position.
    [[nodiscard]] const Cursor& signed_cursor() const { return signed_cursor_; }
    [[nodiscard]] const std::optional<Head>& newest() const { return newest_; }

private:
    Signer(std::filesystem::path folder, Folder locked, SigningKey key)
        : folder_{std::move(folder)}, locked_{std::move(locked)}, key_{std::move(key)} {}
    Result<void> load();
    Result<void> check_no_later_head() const;
    Result<void> end_range();
    Result<RestoreNote> begin_anew(const Restored& restored, const Origin& from);
    Result<void> put_heads_away(const RestoreNote& restore) const;
    Result<void> save();

    std::filesystem::path folder_;
    Folder locked_;
    SigningKey key_;
    SignerState state_;
    Cursor signed_cursor_;
    std::optional<Head> newest_;
    bool has_ended_range_ = false;
    bool is_after_restore_ = false;  ///< `.restored` stays until the new tree has a state
};

}  // namespace anel::signing
