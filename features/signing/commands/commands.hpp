// `anel sign` and `prove`, and the modes of `verify` and `export` that use signed heads.
//
// `anel` contains only commands.cpp, which has their options and help. The rest of this feature is in `anel-extras`.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "common/cli/command.hpp"
#include "features/reading/commands/export/command.hpp"
#include "features/reading/reader_names.hpp"
#include "features/repair/commands/verify.hpp"

namespace anel::command {

struct SignFlags {
    std::vector<std::string> where;
    std::string heads;
    std::string signing_key;
    std::string new_key;
    std::string key_file;
    std::string reader{signer_name_prefix};
    std::optional<std::int64_t> first;
    std::uint64_t interval_ms = 1000;
    bool unnamed = false;
    bool until_end = false;
    bool json = false;
};

/// How long a command waits for a message to be signed.
inline constexpr double head_timeout_s = 5;

struct ProveFlags {
    std::string sequence;  ///< with --from, this holds the first folder or feed instead
    std::vector<std::string> where;
    std::string from;
    std::string to;
    std::string heads;
    std::string key_file;
    double timeout_s = head_timeout_s;
    bool json = false;
};

[[nodiscard]] Command sign_command(const Run<SignFlags>& run);
[[nodiscard]] Command prove_command(const Run<ProveFlags>& run);

// These do the work, and return the exit code.
[[nodiscard]] int run_sign(const SignFlags& flags);
[[nodiscard]] int run_prove(const ProveFlags& flags);
/// `anel verify --public-key`: audits a folder or an excerpt, or checks a proof or a report.
[[nodiscard]] int verify_signed(const VerifyFlags& flags);
/// `anel export --heads`: creates an excerpt, checks it against its heads, and prints what it holds.
[[nodiscard]] int export_excerpt(const ExportFlags& flags);
/// `anel export --heads` with a filter or `--csv`: creates a report.
[[nodiscard]] int export_report(const ExportFlags& flags);

}  // namespace anel::command
