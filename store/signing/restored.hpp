// `.restored` in the heads folder lets the signer go on after `anel restore`. Only those who may write there can leave it,
// so the owner of the data folder cannot have edited text signed anew.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "common/base/progress.hpp"
#include "store/read/sequence_set.hpp"
#include "store/signing/heads_folder.hpp"

namespace anel::signing {

inline constexpr const char* restored_name = ".restored";

struct KeptHead {
    std::string month;
    Head head;
    std::optional<Tree> tree;
};

struct Restored {
    LedgerId ledger;         ///< the one that the restore has begun
    std::uint64_t tree = 0;  ///< the id of a new tree, so that an interrupted signer chooses the same one again
    Sequence end;            ///< the last message that the restore has kept
    std::string time;
    std::vector<KeptHead> heads;       ///< those that the restored text matches, smallest first. The last has its tree
    std::vector<RestoreNote> earlier;  ///< the notes of earlier restores
    std::optional<Tree>
        whole{};  ///< the tree up to `end`, if the lost messages have shown that a withdrawn head extends it
};

/// Returns nullopt if there is no such file. Fails with `bad_configuration` if it is unreadable, with `malformed` if it
/// is damaged or has something that `key` has not signed, or with `unsupported`.
/// @param key  if null, signatures are not checked
Result<std::optional<Restored>> read_restored(const std::filesystem::path& heads, const PublicKey* key);
/// Whether the signer has yet to learn of the restore that began this ledger.
[[nodiscard]] bool awaits_signer(const std::filesystem::path& heads, LedgerId ledger);

struct Continuation {
    Sequence end;            ///< the last restored message that the signer accepts as the old tree's
    bool has_new_tree;       ///< signed messages were lost, or may have been
    std::string objection;   ///< if not empty, why the signer was not told to go on
    SequenceSet unpinned{};  ///< the messages that it signs anew, although nothing shows that they are unchanged
};

struct RestoreAudit {
    std::filesystem::path heads;  ///< the signer's folder, which is created if it is missing
    std::filesystem::path heads_of_backup;
    std::optional<PublicKey> key;
    std::filesystem::path old_folder{};  ///< may still have the lost messages
};
/// Audits a restored folder against the heads that it still has the messages of, and leaves `.restored` if it passes.
/// Returns nullopt if nothing was ever signed. Fails with `disk_full`, `io_failed` or `sync_failed`, or like list_heads().
Result<std::optional<Continuation>> tell_signer(const std::filesystem::path& folder, const RestoreAudit& audit,
                                                const Progress& progress);

}  // namespace anel::signing
