// A report: selected messages as CSV, with a proof for each. See docs/reference/audit.md.
#pragma once

#include <string>

#include "programs/anel/verify/verify.hpp"
#include "store/export/field_rows.hpp"
#include "store/signing/proof.hpp"

namespace anel::command {

inline constexpr std::size_t report_messages_max = 500'000;
inline constexpr std::size_t report_bytes_max = 256 << 20;  ///< of its messages, as they are in the output

/// A line with the name of the zone, and one with TimeZone::text(). Without this file, days and hours are in UTC.
inline constexpr const char* report_zone_name = "zone";

inline constexpr const char* report_caveats =
    "A report cannot prove that no other message matches.\n"
    "Its proofs disclose whole messages, not only the columns of rows.csv, and hashes that confirm a guessed "
    "neighbor.\n";

/// Appends the row of a proof's message. Returns false if that is not a `jsonl` line.
[[nodiscard]] inline bool append_proven_row(std::string& rows, FieldRows& format, const signing::Proof& proof) {
    const RoundText round{.round = {}, .first = proof.sequence(), .count = 1, .text = proof.leaf};
    MessageParser parser{round};
    const auto* message = parser.next();
    return message != nullptr && message->client && format.append(rows, *message);
}

/// `anel verify REPORT --public-key`. Returns the exit code.
[[nodiscard]] int verify_report(const VerifyFlags& flags, const signing::PublicKey& key);

}  // namespace anel::command
