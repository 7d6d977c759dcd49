// The signer: adds messages to a tree, and writes its heads into a folder.
//
// It never signs two different trees under one origin. Before a head is published, the tree's frontier and the reader's
// cursor are stored durably in the same file as the head. Every later head grows from that frontier, whatever happens
// to the ledger.
//
// Each head replaces the one before. Only the last head of each range is permanent. It is stored with its frontier, so
// that an audit or a proof can begin there. A range ends at the end of each output file, because retention removes
// whole files. It also ends after an hour by the ring's clock, and after 16 MiB, so that audits can narrow down a
// mismatch and proofs are quick to build.
#pragma once

#include <filesystem>
#include <optional>

#include "ring/services/signing/heads_folder.hpp"

namespace anel::signing {

inline constexpr std::uint64_t range_bytes_max = 16 * 1024 * 1024;

/// The state that a signer needs to resume.
struct SignerState {
    Origin origin;
    Tree tree;
    Cursor cursor;                  ///< the position after the tree's last message
    WallTime wall_us = 0;           ///< the time of the first message since the last permanent head
    std::uint64_t range_bytes = 0;  ///< bytes of text since the last permanent head
};

class Signer {
public:
    /// Locks an existing folder and resumes from its newest head, if any. Fails with `bad_configuration` if another
    /// signer is using the folder, the heads were signed with another key, or the state is missing or older than a
    /// head.
    /// @param files  must outlive this object
    [[nodiscard]] static Result<Signer> open(FileSystem& files, const std::filesystem::path& folder, SigningKey key);

    /// Whether the tree has no messages yet. Call begin() if and only if this is true.
    [[nodiscard]] bool is_empty() const { return state_.tree.size() == 0; }
    void begin(LedgerId ledger, Sequence first);
    /// Switches to a ledger that `anel repair --adopt` derived from ours, and ignores any other ledger. The cursor's
    /// hash will show whether the new ledger contains everything that was signed.
    void accept_adoption(LedgerId ledger);

    /// Adds the messages that follow cursor(). An error never leaves a round partially added.
    [[nodiscard]] ReadResult<void> take(const ReadBatch& batch);
    /// Writes a head for all messages added so far, unless the newest head already covers them.
    [[nodiscard]] Result<void> sign();

    [[nodiscard]] const Cursor& cursor() const { return state_.cursor; }
    /// The cursor after the newest head. The signer no longer needs any earlier messages.
    [[nodiscard]] const Cursor& signed_cursor() const { return signed_cursor_; }
    [[nodiscard]] const std::optional<Head>& newest() const { return newest_; }

private:
    Signer(FileSystem& files, std::filesystem::path folder, Descriptor locked, SigningKey key)
        : files_{&files}, folder_{std::move(folder)}, locked_{std::move(locked)}, key_{std::move(key)} {}
    [[nodiscard]] Result<void> load();
    [[nodiscard]] Result<void> end_range();

    FileSystem* files_;
    std::filesystem::path folder_;
    Descriptor locked_;
    SigningKey key_;
    SignerState state_;
    Cursor signed_cursor_;
    std::optional<Head> newest_;
};

}  // namespace anel::signing
