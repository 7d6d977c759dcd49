// `anel verify --heads`: compares the messages of a data folder with signed heads.
//
// The audit trusts only the public key. It assumes that an attacker may have rewritten the data folder, including its
// checksums, and deleted heads. Anything that cannot be verified is listed in the report.
#pragma once

#include <filesystem>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "common/base/progress.hpp"
#include "store/read/folder_reader.hpp"
#include "store/read/sequence_set.hpp"
#include "store/signing/head.hpp"

namespace anel::signing {

/// A range of messages to report, with an explanation.
struct SequenceRange {
    Sequence first;
    Sequence last;
    std::string why{};
    bool is_unknown = false;       ///< the messages could not be checked, so they may well be as signed
    bool is_named_in_why = false;  ///< `why` is a read error about exactly this range

    [[nodiscard]] std::string text() const;
};

struct RecordedErasure {
    SequenceSet sequences;
    Sequence record;
};

struct HeadsReport {
    std::uint64_t heads = 0;         ///< the number of heads signed by the key
    std::optional<Head> newest;      ///< the newest head signed by the key
    std::optional<Lineage> lineage;  ///< the tree of the heads, and those that it continues
    SequenceSet resigned;            ///< messages that were signed anew after a restore, and that no earlier head pins
    std::vector<std::string> withdrawn;  ///< errors for heads that cover messages which a restore has lost
    /// Errors for files that are not valid heads, and for heads that conflict with each other.
    std::vector<std::string> refused;
    /// Heads that cannot be checked because all of their messages were deleted. This is not an error. Heads that the
    /// signer stored itself are not listed, because retention routinely deletes their messages.
    /// For an excerpt, these are errors instead: one for each head that no proof connects to it.
    std::vector<std::string> unchecked;
    std::vector<SequenceRange> vouched;    ///< messages that match their signatures
    std::vector<SequenceRange> unvouched;  ///< messages outside the verifiable range; not an error
    std::vector<SequenceRange> differing;  ///< signed messages that should exist, but differ or cannot be checked
    /// Errors for files that contain different text from what Anel's readers return, and for an index whose rounds are
    /// out of order.
    std::vector<std::string> strays;
    std::vector<std::string> unreadable;  ///< errors for the files of an excerpt that cannot be read to their end
    std::vector<RecordedErasure> erasures;
    SequenceSet unrecorded;           ///< erased messages that no signed record names
    bool awaits_signer = false;       ///< the folder claims that their records exist, and only lack a signature
    bool is_restore_pending = false;  ///< messages differ, and the signer has yet to record a restore
    bool allows_unrecorded = false;
    bool is_of_excerpt = false;
    /// The number of bytes of extra text before the first message and after the last message. Such text is not an
    /// error. It is measured only if the message next to it is signed; unsigned messages are reported in `unvouched`.
    std::uint64_t bytes_before = 0;
    std::uint64_t bytes_after = 0;
    bool has_unsigned_times = false;  ///< some messages use the `classic` format; not an error

    /// Returns the first reason why the audit failed, or nullopt if it passed.
    [[nodiscard]] std::optional<std::string> difference() const;
    /// Whether the audit failed only because something could not be checked.
    [[nodiscard]] bool is_inconclusive() const;
    /// The word for the verdict, unless that is the usual one for a difference.
    [[nodiscard]] std::string_view label() const;
    /// Moves the messages in `resigned` from `vouched` to `unvouched`. Call this last.
    void set_resigned_apart();
};

/// Read-only, so it is safe while the ring and the signer run. Fails with `bad_configuration` if the heads cannot be
/// listed.
/// Fails with `io_failed` if the index cannot be read while its order is checked.
/// @param heads  a folder or a single head
Result<HeadsReport> audit_heads(const std::filesystem::path& folder, const std::filesystem::path& heads,
                                const PublicKey& key, const Progress& progress = no_progress);

/// Explains that the messages after `last` cannot be checked without the head that ends there.
[[nodiscard]] std::string needs_frontier_text(Sequence last);

inline constexpr const char* inconclusive_label = "COULD NOT BE CHECKED";
/// Formats the report as human-readable lines, without the verdict.
[[nodiscard]] std::vector<std::string> describe(const HeadsReport& report);

// Reads the heads for an audit, and checks them against each other.

struct HeadFile {
    std::filesystem::path path;
    Head head;
};

/// Returns the heads signed by this key, smallest first. All other files, and heads that contradict each other, are
/// listed in the report. Fails with `bad_configuration` if the heads cannot be listed.
/// @param key  if null, signatures are not checked
Result<std::vector<HeadFile>> read_heads(const std::filesystem::path& heads, const PublicKey* key, HeadsReport& report);

/// Is called for each head in order, with its tree if that is known.
using VisitHead = std::function<void(const HeadFile&, const std::optional<Tree>&)>;
/// Only compares the messages with these heads. Fails like FolderReader::find().
/// @param heads  smallest first, and not empty
ReadResult<HeadsReport> audit_some_heads(FolderReader& reader, const std::vector<HeadFile>& heads,
                                         const VisitHead& visit, const Progress& progress);

}  // namespace anel::signing
