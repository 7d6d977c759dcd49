// Writes messages for other programs. `anel read` and `anel export` use the same rows.
#pragma once

#include <string>

#include "common/format.hpp"
#include "common/reading/source.hpp"

namespace anel::command {

enum class RowFormat {
    text,         ///< as the output has it
    raw,          ///< the payload and a line feed
    nul,          ///< the payload and NUL
    json,         ///< an object on a line. For the format `jsonl` that is the line of the output
    parsed_json,  ///< the same, but `message` is the payload's own JSON object. Other text is in `message_text`
    csv,          ///< RFC 4180, with line feeds; the columns are the keys of `json`
};

/// The first line of a CSV file.
[[nodiscard]] std::string_view csv_head(OutputFormat format);

/// How the row of a message begins in JSON or CSV. With the time in it, no other history has the same.
[[nodiscard]] std::string row_begin(RowFormat format, Sequence sequence, Round round, WallTime wall_us);

/// `sequence:hash`, with the hash of the message's round. A restore reuses sequences, but never a key, and changes none.
[[nodiscard]] std::string message_key(Sequence sequence, std::uint64_t round_hash);

class RowWriter {
public:
    /// @param cursors_of  only for JSON: each object gets the cursor after its message, in this ledger
    /// @param has_keys  only for JSON: each object gets its message_key(), as it does with `cursors_of`
    explicit RowWriter(RowFormat format, std::optional<LedgerId> cursors_of = std::nullopt, bool has_keys = false)
        : format_{format}, cursors_of_{cursors_of}, has_keys_{has_keys || cursors_of} {}

    /// Whether the rows of a round are its text, so that it need not be parsed.
    [[nodiscard]] bool is_verbatim(const RoundText& round) const;
    /// @return false: the payload cannot be decoded, and nothing was appended
    [[nodiscard]] bool append(std::string& rows, const RoundText& round, const ParsedMessage& message);
    /// Appends all messages of the round.
    [[nodiscard]] ReadResult<void> append(std::string& rows, const RoundText& round);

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

}  // namespace anel::command
