// The options of `anel read` and `anel watch`, which share one implementation.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>

#include "common/reading/tailer.hpp"
#include "features/reading/commands/read/context.hpp"
#include "features/reading/commands/read/cursor_file.hpp"
#include "features/reading/commands/read/forwarder.hpp"
#include "features/reading/commands/read/searcher.hpp"
#include "features/reading/commands/rows.hpp"
#include "features/search/message_filter.hpp"

namespace anel::command {

struct ReadOptions {
    const char* command = "read";
    std::unique_ptr<MessageSource> source;
    std::optional<std::filesystem::path> folder;  ///< the source folder; unset when reading from feeds
    Selection selection;
    std::optional<std::uint64_t> last_messages;  ///< begin this many messages before the end of the selection
    std::optional<std::uint64_t> messages_max;
    std::optional<std::uint64_t> rounds_max;
    FilterOptions filter;
    std::unique_ptr<Searcher> searcher;  ///< null if there is no faster way than to read every message
    std::optional<MatchContext> context;
    ForwardOptions forward;
    bool retries_command = false;  ///< retry the `forward` command if it fails
    RowFormat format = RowFormat::text;
    bool is_short = false;     ///< print ShortRows instead of `format`
    bool only_counts = false;  ///< print only the number of messages
    bool show_cursor = false;
    bool position = false;  ///< print only the range of available messages
    std::optional<CursorFile> cursor_file;
    std::string reader;  ///< the name under which the cursor is committed, if any
};

/// @return the exit code
[[nodiscard]] int read_messages(ReadOptions options);

/// Prints the error with a hint on how to continue, and returns the exit code.
/// @param has_begun  whether the ledger existed when reading started
[[nodiscard]] int report_read_error(const ReadOptions& options, const ReadError& error, bool has_begun);

}  // namespace anel::command
