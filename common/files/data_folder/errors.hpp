// The ledger's most common errors, and their hints. docs/reference/error-messages.md has more.
#pragma once

#include <filesystem>
#include <format>

#include "common/base/result.hpp"
#include "common/files/io/retry.hpp"

namespace anel {

template <class... Args>
[[nodiscard]] std::unexpected<Error> epoch_must_end(std::format_string<Args...> text, Args&&... args) {
    return failure(ErrorCode::epoch_must_end, std::format(text, std::forward<Args>(args)...));
}

[[nodiscard]] inline std::unexpected<Error> ledger_damaged(std::string cause, Hint hint = {}) {
    return failure(ErrorCode::ledger_damaged, std::move(cause), std::move(hint));
}
[[nodiscard]] inline std::unexpected<Error> modified_externally(std::string cause, Hint hint = {}) {
    return failure(ErrorCode::modified_externally, std::move(cause), std::move(hint));
}

/// Hints that tell the operator how to recover after another program has modified the data folder.
namespace hints {

/// The hint for a replica that cannot be repaired. We do not suggest `anel repair --adopt`, because that would create a
/// new ledger that diverges from the replicated log.
inline constexpr const char* start_on_backup =
    "move the folder aside and keep it, and start its node on a backup of another machine's folder (anel backup)";

inline std::string repair(const std::filesystem::path& folder) {
    return std::format("stop all nodes and run anel repair {}", folder.string());
}
/// @param before  text to prepend, such as a preferred alternative
inline Hint adopt(const std::filesystem::path& folder, std::string_view before = "") {
    return {std::format("{}stop all nodes and run anel repair --adopt {}", before, folder.string()),
            std::format("{}{}", before, start_on_backup)};
}
/// The hint for a damaged journal, checkpoint, manifest or ledger header. Never suggest a backup instead: its files lack
/// the newest messages, and may contain keys that have been revoked since.
/// @param before  text to prepend, such as a preferred alternative
inline Hint salvage(const std::filesystem::path& folder, std::string_view before = "") {
    return {std::format("{}stop all nodes and run anel repair --adopt --accept-loss {} --from BACKUP (leave out --from "
                        "if you have no backup), which keeps the keys and all intact messages",
                        before, folder.string()),
            std::format("{}{}", before, start_on_backup)};
}
/// The hint for a part of the ledger that is missing.
inline Hint put_back(const std::filesystem::path& folder) {
    return salvage(folder, "if it was moved, move it back; otherwise ");
}

}  // namespace hints
}  // namespace anel
