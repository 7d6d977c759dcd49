// Turns a piece of the output into rows for other programs. Pure: bytes of the piece go in, text comes out.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "client/command/watch/output_reader.hpp"

namespace anel::command {

enum class RowFormat {
    jsonl,  ///< one object on each line
    csv,    ///< RFC 4180, with line feeds; the first line names the columns
};

/// The columns depend on the format of the piece. For classic: piece, row and round (both counted from 1 in this
/// piece), container, message. Piece and row together identify a message. For jsonl: the keys of its objects.
///
/// The message is the text that the piece has, with its escapes.
class RowWriter {
public:
    RowWriter(std::uint64_t piece, RowFormat format) : piece_{piece}, format_{format} {}

    /// @return the rows that these bytes complete
    [[nodiscard]] std::string add(std::string_view bytes);
    [[nodiscard]] std::uint64_t rows() const { return rows_; }
    /// Whether all bytes so far are whole lines and whole messages.
    [[nodiscard]] bool whole() const { return !cutter_.inside_line() && !inside_message_; }

private:
    [[nodiscard]] std::string row(const ShownMessage& message);

    std::uint64_t piece_;
    RowFormat format_;
    LineCutter cutter_;
    OutputReader reader_;
    std::uint64_t rows_ = 0;
    std::uint64_t round_ = 1;
    bool inside_message_ = false;
};

}  // namespace anel::command
