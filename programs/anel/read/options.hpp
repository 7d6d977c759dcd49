// The options of `anel read` and `anel watch`, which share one implementation.
#pragma once

#include <filesystem>
#include <memory>
#include <optional>

#include "common/reading/named_reader.hpp"
#include "common/reading/tailer.hpp"
#include "programs/anel/read/context.hpp"
#include "programs/anel/read/cursor_file.hpp"
#include "programs/anel/read/searcher.hpp"
#include "programs/shared/cli/command.hpp"
#include "store/export/rows.hpp"
#include "store/search/message_filter.hpp"

namespace anel::command {

struct ForwardOptions {
    std::string command{};  ///< run by /bin/sh; if empty, rows go to standard output
    bool retries = false;   ///< run the command again if it fails
    std::uint64_t messages_max = 1000;
    std::uint64_t bytes_max = 1 << 20;  ///< a larger row gets its own batch
    std::uint64_t delay_ms = 200;       ///< how long to wait for more rows after a batch's first row
    std::vector<Cursor> skipped{};      ///< the --skip messages, each identified by its sequence and round hash
};

struct ReadOptions {
    const char* command = "read";
    std::unique_ptr<RetryingSource> source;
    std::optional<std::filesystem::path> folder;  ///< the source folder; unset when reading from feeds
    Selection selection;
    std::optional<std::uint64_t> last_messages;  ///< begin this many messages before the end of the selection
    std::optional<std::uint64_t> messages_max;
    std::optional<std::uint64_t> rounds_max;
    FilterOptions filter;
    std::unique_ptr<Searcher> searcher;  ///< null if there is no faster way than to read every message
    std::optional<MatchContext> context;
    ForwardOptions forward;
    RowFormat format = RowFormat::text;
    bool is_short = false;            ///< print ShortRows instead of `format`
    bool only_counts = false;         ///< print only the number of messages
    bool counts_values = false;       ///< print only the numbers for each value of a field
    std::vector<std::string> fields;  ///< that field, or else the columns of the format `csv`
    TimeZone zone;                    ///< for `fields`
    bool show_cursor = false;
    bool position = false;  ///< print only the range of available messages
    std::optional<CursorFile> cursor_file;
    std::string reader;  ///< the name under which the cursor is committed, if any
    Truth truth = Truth::name;
    bool has_other_start = false;  ///< one that would keep --sequence from taking effect

    [[nodiscard]] bool forwards() const { return !forward.command.empty(); }
    [[nodiscard]] bool saves_position() const { return cursor_file || !reader.empty(); }
    [[nodiscard]] bool only_counts_backlog() const { return only_counts && !reader.empty(); }
    /// Whether a signal is the normal end.
    [[nodiscard]] bool is_open_ended() const {
        return selection.follow && !selection.last && !messages_max && !rounds_max;
    }
};

/// @return the exit code
[[nodiscard]] int read_messages(ReadOptions options);

/// Prints the error with a hint on how to continue, and returns the exit code.
/// @param has_begun  whether the ledger existed when reading started
[[nodiscard]] int report_read_error(const ReadOptions& options, const ReadError& error, bool has_begun);

/// Returns the options and the help that both commands share.
[[nodiscard]] Command reading_command(const char* name, const char* summary, bool follow);

}  // namespace anel::command
