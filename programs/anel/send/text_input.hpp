// Reads the input of a plain `anel send` as text: unpacked, in UTF-8, and without a byte order mark.
#pragma once

#include "common/text/encoding.hpp"
#include "programs/anel/send/unpacked_input.hpp"

namespace anel::command {

class TextInput {
public:
    /// @param is_text  if false, the unpacked bytes are returned as they are
    TextInput(std::unique_ptr<UnpackedInput> input, std::string name, bool is_text)
        : input_{std::move(input)}, name_{std::move(name)}, has_begun_{!is_text} {}

    /// Returns what has arrived, which is valid until the next call. Fails like UnpackedInput::read(), with `malformed`
    /// if an archive or UTF-16 is cut off, or with `bad_configuration` if the input is not text.
    Result<std::string_view> read(std::chrono::milliseconds wait);
    /// Whether read() has returned everything.
    [[nodiscard]] bool at_end() const { return at_end_; }

private:
    std::unique_ptr<UnpackedInput> input_;
    std::string name_;
    std::vector<char> chunk_ = std::vector<char>(64 * 1024);
    std::size_t held_bytes_ = 0;  ///< the start of `chunk_`, which is too short to tell the format
    std::optional<Utf16Decoder> utf16_;
    std::string converted_;
    bool has_begun_;  ///< the format is known
    bool at_end_ = false;
};

}  // namespace anel::command
