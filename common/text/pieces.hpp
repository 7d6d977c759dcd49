// A line that exceeds the ring's message size limit is stored in pieces, each of which begins with a mark:
//
//     [anel piece start>9be0c4d17a3f5e68] the beginning of the line
//     [anel piece 9be0c4d17a3f5e68>end] and the rest
//
// The mark keeps a piece from passing for a whole message, and its links tell a reader which pieces to join. A line that
// happens to begin like a mark is stored as a piece too, from `start` to `end`, so every stored mark is genuine.
#pragma once

#include <cstdint>
#include <format>
#include <optional>
#include <string>
#include <string_view>

#include "common/text/escape.hpp"
#include "common/text/lines.hpp"

namespace anel {

inline constexpr std::string_view piece_mark_prefix = "[anel piece ";
inline constexpr std::size_t piece_mark_bytes_max = piece_mark_prefix.size() + 16 + 1 + 16 + 2;

/// The number that two consecutive pieces share, or nullopt at either end of the line.
using PieceLink = std::optional<std::uint64_t>;

[[nodiscard]] inline bool imitates_piece(std::string_view line) { return line.starts_with(piece_mark_prefix); }

[[nodiscard]] inline std::string piece_mark(PieceLink before, PieceLink after) {
    const auto text = [](PieceLink link, const char* none) { return link ? std::format("{:016x}", *link) : none; };
    return std::format("{}{}>{}] ", piece_mark_prefix, text(before, "start"), text(after, "end"));
}

/// Its views point into the payload.
struct Piece {
    std::string_view before;  ///< a link as the mark has it, or empty at the start of the line
    std::string_view after;   ///< empty at its end
    std::string_view text;
};

/// Returns nullopt unless the payload begins with a mark.
[[nodiscard]] inline std::optional<Piece> parse_piece(std::string_view payload) {
    const auto end = payload.substr(0, piece_mark_bytes_max).find("] ");
    if (!imitates_piece(payload) || end == std::string_view::npos) return std::nullopt;
    auto after = payload.substr(piece_mark_prefix.size(), end - piece_mark_prefix.size());
    const auto before = take_until('>', after);
    if (before.empty() || after.empty()) return std::nullopt;
    return Piece{before == "start" ? "" : before, after == "end" ? "" : after, payload.substr(end + 2)};
}

/// Returns the start of `text`, without splitting a UTF-8 character.
/// @param bytes_max  at least 4
[[nodiscard]] inline std::string_view next_piece(std::string_view text, std::size_t bytes_max) {
    auto bytes = bytes_max;
    while (bytes < text.size() && bytes + 3 > bytes_max && continues_character(text[bytes])) --bytes;
    return text.substr(0, bytes);
}

}  // namespace anel
