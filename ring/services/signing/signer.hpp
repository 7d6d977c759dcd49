// The signer: adds messages to a tree, and writes its heads into a folder.
//
// It never signs two different trees under one origin. Before a head is shown, the tree's frontier and the reader's
// cursor are durable, in one file with it. Every later head grows from that frontier, whatever has become of the
// ledger.
//
// Each head replaces the one before. Only the last head of each range is permanent. It is stored with its frontier, so
// that an audit or a proof can begin there. A range ends with a file of the output, because retention removes whole
// files. It also ends after an hour by the ring's clock, and after 16 MiB, so that a difference can be located and a
// proof is quick.
#pragma once

#include <filesystem>
#include <optional>

#include "ring/services/signing/heads_folder.hpp"

namespace anel::signing {

inline constexpr std::uint64_t range_bytes_max = 16 * 1024 * 1024;

/// All that a signer needs to go on.
struct SignerState {
    Origin origin;
    Tree tree;
    Cursor cursor;                  ///< after the tree's last message
    WallTime wall_us = 0;           ///< of the first message since the last permanent head
    std::uint64_t range_bytes = 0;  ///< of text since that head
};

class Signer {
public:
    /// Locks a folder that exists, and goes on from its newest head, if it has one. `bad_configuration`: another signer
    /// has the folder, its heads are of another key, or its state is missing or older than a head.
    /// @param files  outlives this
    [[nodiscard]] static Result<Signer> open(FileSystem& files, const std::filesystem::path& folder, SigningKey key);

    /// Whether the tree has no message yet. Only then may begin() be called, and it has to be.
    [[nodiscard]] bool is_empty() const { return state_.tree.size() == 0; }
    void begin(LedgerId ledger, Sequence first);
    /// Goes on in a ledger that `anel repair --adopt` has made of ours. The cursor's hash will show whether it has all
    /// that was signed. Any other ledger changes nothing.
    void accept_adoption(LedgerId ledger);

    /// Adds the messages that follow cursor(). After an error it has taken some whole rounds, or none.
    [[nodiscard]] ReadResult<void> take(const ReadBatch& batch);
    /// Writes a head for all messages that were taken, unless the newest one covers them.
    [[nodiscard]] Result<void> sign();

    [[nodiscard]] const Cursor& cursor() const { return state_.cursor; }
    /// The cursor after the newest head: the signer never needs a message up to there again.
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
