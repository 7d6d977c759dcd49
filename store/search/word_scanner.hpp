// Finds the long words of a text for the word index, with a branch for each word instead of each byte.
#pragma once

#include <array>
#include <bit>
#include <cstdint>
#include <cstring>
#include <string>
#include <string_view>
#include <vector>

namespace anel {

class WordScanner {
public:
    /// Shorter words are not indexed, because they would double the size of the index.
    static constexpr std::size_t word_bytes_min = 5;

    /// Calls `each(word)` for each long enough run of bytes that satisfy is_word_byte(), in lower case.
    void for_each_word(std::string_view text, const auto& each) {
        classify(text);
        std::uint64_t carry = 0;
        for (std::size_t block = 0; block + 1 < masks_.size(); ++block) {
            const std::uint64_t mask = masks_[block];
            std::uint64_t begins = mask & ~(mask << 1U | carry);
            carry = mask >> 63U;
            for (std::size_t ahead = 1; ahead < word_bytes_min; ++ahead)
                begins &= mask >> ahead | masks_[block + 1] << (64 - ahead);
            for (; begins != 0; begins &= begins - 1) {
                const std::size_t begin = 64 * block + static_cast<std::size_t>(std::countr_zero(begins));
                each(std::string_view{lower_.data() + begin, end_of_word(begin) - begin});
            }
        }
    }

private:
    using Vector = std::uint8_t __attribute__((vector_size(16)));

    /// Fills `lower_` and `masks_`. At least one empty mask follows the text.
    void classify(std::string_view text) {
        static_assert(std::endian::native == std::endian::little);
        masks_.assign(text.size() / 64 + 2, 0);
        lower_.assign(text).append(sizeof(Vector), ' ');
        for (std::size_t at = 0; at < text.size(); at += sizeof(Vector)) {
            Vector bytes;
            std::memcpy(&bytes, &lower_[at], sizeof bytes);
            bytes |= (bytes - 'A' < 26) & 0x20;
            std::memcpy(&lower_[at], &bytes, sizeof bytes);
            const auto is_word = (bytes - 'a' < 26) | (bytes - '0' < 10) | (bytes == '_');
            const auto [low, high] = std::bit_cast<std::array<std::uint64_t, 2>>(is_word & 1);
            constexpr std::uint64_t gather = 0x0102040810204080;  // moves the lowest bit of each byte into the top byte
            masks_[at / 64] |= (low * gather >> 56U | high * gather >> 56U << 8U) << at % 64;
        }
    }

    [[nodiscard]] std::size_t end_of_word(std::size_t at) const {
        for (;; at += 64 - at % 64) {
            if (const std::uint64_t others = ~masks_[at / 64] >> at % 64)
                return at + static_cast<std::size_t>(std::countr_zero(others));
        }
    }

    std::string lower_;
    std::vector<std::uint64_t> masks_;  ///< one bit for each byte of the text, which is set if it is part of a word
};

}  // namespace anel
