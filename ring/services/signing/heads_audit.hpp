// `anel verify --heads`: compares the messages of a data folder with signed heads.
//
// It trusts only the public key. The data folder may have been rewritten with all its checksums, and files may
// have been taken from the heads. It reports what it cannot check.
#pragma once

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "ring/services/inspect/progress.hpp"
#include "ring/services/signing/head.hpp"

namespace anel::signing {

/// Consecutive messages, and the reason why they are reported.
struct SequenceRange {
    Sequence first;
    Sequence last;
    std::string why{};

    [[nodiscard]] std::string text() const;
};

struct HeadsReport {
    std::uint64_t heads = 0;           ///< that the key has signed
    std::optional<Head> newest;        ///< of those
    std::vector<std::string> refused;  ///< a line for each other file, and for each head of another tree
    /// Heads whose messages are all removed, so that they vouch for nothing. That is no fault. Those with the names that
    /// the signer gives are left out: each removed file has some.
    std::vector<std::string> unchecked;
    std::vector<SequenceRange> vouched;    ///< these are as they were signed
    std::vector<SequenceRange> unvouched;  ///< before and after what can be checked. That is no fault
    std::vector<SequenceRange> differing;  ///< these were signed and should be there, but differ or cannot be checked
    std::vector<std::string>
        strays;  ///< a line for each file that has other text than readers get, and for an index that misleads them
    /// Text without sequences, before the folder's first message and after its last. That is no fault. It is measured
    /// only where the heads cover that message; otherwise `unvouched` names that end.
    std::uint64_t bytes_before = 0;
    std::uint64_t bytes_after = 0;
    bool has_unsigned_times = false;  ///< some messages are in the format `classic`. That is no fault

    /// The first reason why the audit fails; none: it has passed.
    [[nodiscard]] std::optional<std::string> difference() const;
};

/// It only reads, so the ring and the signer may be running. `bad_configuration`: the heads cannot be listed.
/// @param heads  a folder, or one head
[[nodiscard]] Result<HeadsReport> audit_heads(const std::filesystem::path& folder, const std::filesystem::path& heads,
                                              const PublicKey& key, const Progress& progress = no_progress);

/// The report for people, line by line, without the verdict.
[[nodiscard]] std::vector<std::string> describe(const HeadsReport& report);

}  // namespace anel::signing
