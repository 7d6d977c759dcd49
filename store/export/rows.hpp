// Formats messages as machine-readable rows for `anel read` and `anel export`.
#pragma once

#include <string>

#include "common/protocol/format.hpp"
#include "common/reading/source.hpp"

namespace anel {

enum class RowFormat {
    text,         ///< as it appears in the output
    raw,          ///< the payload and a line feed
    nul,          ///< the payload and NUL
    printable,    ///< like `raw`, with control characters escaped; it replaces `raw` and `nul` on a terminal
    json,         ///< one object per line, identical to the output for `jsonl`
    parsed_json,  ///< like `json`, but embeds JSON objects in `message` and puts other text in `message_text`
    csv,          ///< RFC 4180, with line feeds; the columns are the keys of `json`
};

/// The first line of a CSV file.
[[nodiscard]] std::string_view csv_head(OutputFormat format);

/// Returns the prefix of a message's JSON or CSV row. The prefix includes the timestamp, so it will not match a
/// different message that reuses the sequence number after a restore.
[[nodiscard]] std::string row_begin(RowFormat format, Sequence sequence, Round round, WallTime wall_us);

/// Returns `sequence:hash`, where `hash` is the hash of the message's round. Unlike a sequence number, this key always
/// refers to the same message, even after a backup is restored.
[[nodiscard]] std::string message_key(Sequence sequence, std::uint64_t round_hash);

class RowWriter {
public:
    /// @param cursors_of  if set, each JSON object includes the cursor after its message, with this ledger id
    /// @param has_keys  if true, each JSON object includes its message_key(); implied by `cursors_of`
    explicit RowWriter(RowFormat format, std::optional<LedgerId> cursors_of = std::nullopt, bool has_keys = false)
        : format_{format}, cursors_of_{cursors_of}, has_keys_{has_keys || cursors_of} {}

    /// Whether the round's text is already in the requested format, and can be copied without parsing.
    [[nodiscard]] bool is_verbatim(const RoundText& round) const;
    /// Returns false and appends nothing if the payload cannot be decoded.
    [[nodiscard]] bool append(std::string& rows, const RoundText& round, const ParsedMessage& message);
    /// Appends the messages of the round, and returns their number. Only `text` includes erased ones.
    /// Fails with `damaged` if the round has to be parsed and is corrupt.
    ReadResult<std::uint64_t> append(std::string& rows, const RoundText& round);

private:
    void append_json(std::string& rows, const RoundText& round, const ParsedMessage& message, std::string_view payload);
    void append_csv(std::string& rows, const RoundText& round, const ParsedMessage& message, std::string_view payload);
    [[nodiscard]] const std::string& time_of(const RoundText& round);

    RowFormat format_;
    std::optional<LedgerId> cursors_of_;
    bool has_keys_;
    Round timed_;  ///< the round whose time is in `time_`
    std::string time_;
};

}  // namespace anel
