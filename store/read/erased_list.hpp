// `.anel/erased` lists the messages that are to stay erased. A message is added once its erasure is recorded and it has
// left the journal, and before its file is rewritten. `.anel/erasing` has the erasure that is under way.
//
// All functions can fail with `io_failed`. Those that write can also fail with `disk_full` or `sync_failed`.
#pragma once

#include <format>
#include <optional>
#include <string>

#include "common/files/data_folder/folders.hpp"
#include "common/reading/round_text.hpp"
#include "common/text/escape.hpp"
#include "common/text/lines.hpp"
#include "store/read/sequence_set.hpp"

namespace anel {

inline constexpr const char* erased_list_name = "erased";
inline constexpr const char* erasing_name = "erasing";
inline constexpr std::size_t erased_ranges_max = 1'000'000;

struct Erasure {
    SequenceSet sequences;
    std::string reason{};  ///< one line; empty in `.anel/erased`
};

/// Returns an empty erasure if the file is missing. Also fails with `ledger_damaged` or `unsupported`.
Result<Erasure> read_erasure(const Folders& folders, const char* name);
/// Durably replaces the file, or deletes it if there are no sequences.
Result<void> write_erasure(const Folders& folders, const char* name, const Erasure& erasure);
inline Result<SequenceSet> read_erased(const Folders& folders) {
    return ANEL_TRY(read_erasure(folders, erased_list_name)).sequences;
}

/// Copies the list to a ledger that ends with this message. A damaged list is copied as it is.
Result<void> copy_erased(const Folders& from, const Folders& to, Sequence end);

/// Keeps erasures and healing apart for as long as the returned file is open. Otherwise, a healed copy could replace
/// an erased file. Also fails with `folder_unusable` if another process has the lock.
Result<File> lock_out_rewrites(const Folders& folders);

// The ordinary message that records an erasure: {"anel_erased":[[5,5],[7,9]],"reason":"request 55"}

inline constexpr std::string_view erasure_record_begin = R"({"anel_erased":[)";

[[nodiscard]] inline std::string record_of(const Erasure& erasure) {
    std::string record{erasure_record_begin};
    for (const auto& [first, last] : erasure.sequences.ranges())
        record += std::format("[{},{}],", first.value, last.value);
    record.back() = ']';
    append_json_member(record += ',', "reason", erasure.reason);
    return record + '}';
}

/// Returns the sequences that this message names, if it is such a record.
[[nodiscard]] inline std::optional<SequenceSet> erased_by(const ParsedMessage& message) {
    if (message.is_erased || !message.text.ends_with("\"}}\n")) return std::nullopt;
    auto rest = message.payload().value_or("");
    if (!rest.starts_with(erasure_record_begin)) return std::nullopt;
    rest.remove_prefix(erasure_record_begin.size() - 1);
    SequenceSet named;
    for (std::string_view opening = "[["; rest.starts_with(opening); opening = ",[") {
        rest.remove_prefix(opening.size());
        const auto first = parse_number<std::int64_t>(take_until(',', rest)).value_or(0);
        const auto last = parse_number<std::int64_t>(take_until(']', rest)).value_or(0);
        if (first < 1 || last < first) return std::nullopt;
        named.add({static_cast<std::uint64_t>(first)}, {static_cast<std::uint64_t>(last)});
    }
    return rest.starts_with(R"(],"reason":")") ? std::optional{named} : std::nullopt;
}

}  // namespace anel
