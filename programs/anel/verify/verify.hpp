// `anel verify` checks the output against the ledger. With a public key it is an audit, which verify_signed.cpp
// builds from the steps below.
#pragma once

#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

#include "store/read/excerpt.hpp"
#include "store/verify/verify.hpp"

namespace anel::command {

inline constexpr int exit_differs = 1;

struct VerifyFlags {
    std::string folder;
    /// An empty string is distinct from no value, so that `--public-key "$KEY"` with an unset variable fails instead of
    /// silently skipping the signature check.
    std::optional<std::string> public_key;
    std::string heads;
    std::string proof;
    std::optional<std::string> from;
    bool allows_erased = false;
    bool journal = false;
    bool quiet = false;
    bool json = false;
    std::string key_notice{};  ///< names the public key, if the command has chosen it
};

// The files of a report (docs/reference/audit.md).
inline constexpr const char* report_rows_name = "rows.csv";
inline constexpr const char* report_proofs_name = "proofs";
/// Whether the folder has one of these, and no output.
[[nodiscard]] bool is_report(const std::filesystem::path& folder);

struct VerifyTarget {
    std::string folder;
    std::optional<Excerpt> excerpt;  ///< set if the folder has only exported files
};
/// Enters the folder to verify. Fails like enter_data_folder() or open_excerpt().
Result<VerifyTarget> open_verify_target(const VerifyFlags& flags);

/// Verifies the ledger and its settings. Fails like verify_ledger() or DataFolder::open().
Result<VerifyReport> verify_with_settings(const std::string& folder, VerifyScope scope);

[[nodiscard]] nlohmann::json report_as_json(const VerifyReport& report);

/// What an audit adds to the report.
struct AuditOutcome {
    std::optional<std::string> difference;  ///< the first one between the messages and the signed heads
    std::string_view verdict_label;         ///< replaces "DIFFERS", unless it is empty
    std::vector<std::string> lines;
    nlohmann::json heads;
    bool is_restore_pending = false;
};
/// Prints the report in the form that the flags ask for, and returns the exit code.
[[nodiscard]] int print_verdict(const VerifyFlags& flags, const std::string& folder, VerifyReport report,
                                const std::optional<AuditOutcome>& audit, const std::string& why_not_audited = {});

/// @param why_not_audited  is printed before the verdict
[[nodiscard]] int verify_checksums(const VerifyFlags& flags, const std::string& why_not_audited);
/// Audits a folder or an excerpt, or checks a proof or a report. If no option asks for that, and the heads or the public
/// key cannot be found, it calls verify_checksums() instead.
[[nodiscard]] int verify_signed(VerifyFlags flags);

}  // namespace anel::command
