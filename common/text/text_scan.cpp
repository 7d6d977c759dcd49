#include "common/text/text_scan.hpp"

#include <algorithm>
#include <bit>
#include <cstdint>
#include <cstring>

#if defined(__x86_64__)
#include <immintrin.h>
#endif

#include "common/text/length_before.hpp"

namespace anel {
namespace {

namespace portable {

// These two loops are written without a branch for quotes. About one in seven bytes of JSON is a quote, so such a
// branch would often be mispredicted.

char* escape_quotes(std::string_view text, char* output) {
    for (const char byte : text) {
        *output = '\\';
        output += static_cast<int>(byte == '"');
        *output++ = byte;
    }
    return output;
}

char* unescape_quotes(std::string_view& text, char* output) {
    const auto input = text;
    std::size_t at = 0;
    for (; at < input.size(); ++at) {
        const auto is_escape = static_cast<int>(input[at] == '\\');
        if (is_escape > static_cast<int>(at + 1 < input.size() && input[at + 1] == '"')) break;
        *output = input[at];
        output += 1 - is_escape;
    }
    text.remove_prefix(at);
    return output;
}

std::size_t find(std::string_view text, const Needle& needle) {
    if (needle.text.empty()) return 0;
    if (text.size() < needle.text.size()) return text.npos;
    const auto lower = needle.ignores_case ? ascii_lower(text) : std::string{};
    if (needle.ignores_case) text = lower;
    const void* found = ::memmem(text.data(), text.size(), needle.text.data(), needle.text.size());
    return found == nullptr ? text.npos : static_cast<std::size_t>(static_cast<const char*>(found) - text.data());
}

std::size_t find_ascii_escape(std::string_view text) {
    for (auto at = text.find("\\u00"); at != text.npos && at + 4 < text.size(); at = text.find("\\u00", at + 1)) {
        if (text[at + 4] >= '2' && text[at + 4] <= '7') return at;
    }
    return text.npos;
}

}  // namespace portable

#if defined(__x86_64__)
namespace avx2 {

#define ANEL_AVX2 __attribute__((target("avx2,popcnt")))

/// Shuffle patterns indexed by an 8-bit mask. A pattern either drops the bytes that the mask selects, or inserts the
/// byte at index 8 (a backslash) before each of them.
using Shuffles = std::array<std::array<char, 16>, 256>;
constexpr Shuffles make_shuffles(bool inserts) {
    Shuffles shuffles{};
    for (unsigned mask = 0; mask < shuffles.size(); ++mask) {
        std::size_t size = 0;
        for (unsigned at = 0; at < 8; ++at) {
            const bool is_marked = (mask >> at & 1U) != 0;
            if (is_marked && inserts) shuffles[mask][size++] = 8;
            if (!is_marked || inserts) shuffles[mask][size++] = static_cast<char>(at);
        }
    }
    return shuffles;
}
constexpr Shuffles inserting = make_shuffles(true);
constexpr Shuffles dropping = make_shuffles(false);

ANEL_AVX2 inline __m256i load(const char* at) { return _mm256_loadu_si256(reinterpret_cast<const __m256i*>(at)); }

/// Returns a bit mask of the bytes that equal `byte`.
ANEL_AVX2 inline unsigned mask_of(__m256i bytes, char byte) {
    return static_cast<unsigned>(_mm256_movemask_epi8(_mm256_cmpeq_epi8(bytes, _mm256_set1_epi8(byte))));
}

/// Copies 32 bytes, of which the bit mask `marks` selects some. If `growth` is 1, inserts a backslash before each
/// selected byte. If `growth` is -1, omits the selected bytes.
template <int growth>
ANEL_AVX2 inline char* copy_marked(const char* input, unsigned marks, char* output) {
#pragma GCC unroll 4
    for (unsigned at = 0; at < 32; at += 8) {
        const unsigned mask = marks >> at & 0xffU;
        const auto* shuffle = reinterpret_cast<const __m128i*>(&(growth > 0 ? inserting : dropping)[mask]);
        const auto bytes = _mm_or_si128(_mm_loadu_si64(input + at), _mm_set_epi64x('\\', 0));
        _mm_storeu_si128(reinterpret_cast<__m128i*>(output), _mm_shuffle_epi8(bytes, _mm_loadu_si128(shuffle)));
        output += 8 + growth * __builtin_popcount(mask);
    }
    return output;
}

ANEL_AVX2 char* escape_quotes(std::string_view text, char* output) {
    for (; text.size() >= 32; text.remove_prefix(32))
        output = copy_marked<1>(text.data(), mask_of(load(text.data()), '"'), output);
    return portable::escape_quotes(text, output);
}

ANEL_AVX2 char* unescape_quotes(std::string_view& text, char* output) {
    auto rest = text;
    for (; rest.size() > 32; rest.remove_prefix(32)) {
        const unsigned backslashes = mask_of(load(rest.data()), '\\');
        if ((backslashes & ~mask_of(load(rest.data() + 1), '"')) != 0) break;
        output = copy_marked<-1>(rest.data(), backslashes, output);
    }
    text = rest;
    return portable::unescape_quotes(text, output);
}

/// Compares one byte of the needle against 32 text positions at once.
struct Probe {
    const char* text;
    __m256i case_bit;
    __m256i wanted;

    ANEL_AVX2 Probe(std::string_view haystack, const Needle& needle, std::size_t offset)
        : text{haystack.data() + offset},
          case_bit{_mm256_set1_epi8(needle.ignores_case ? 'a' - 'A' : 0)},
          wanted{_mm256_set1_epi8(needle.text[offset]) | case_bit} {}
    [[nodiscard]] ANEL_AVX2 __m256i test(std::size_t at) const {
        return _mm256_cmpeq_epi8(load(text + at) | case_bit, wanted);
    }
};

/// Checks three bytes of the needle (the probes) against 32 text positions at once. The whole needle is compared only
/// at positions where all three match. See Wojciech Muła, "SIMD-friendly algorithms for substring searching", 2016.
ANEL_AVX2 std::size_t find(std::string_view text, const Needle& needle) {
    const std::string_view wanted = needle.text;
    constexpr std::size_t needle_bytes_max = 64;  // each false candidate can cost this many comparisons
    if (wanted.empty() || wanted.size() > needle_bytes_max || text.size() < wanted.size() + 31)
        return portable::find(text, needle);
    const Probe first{text, needle, needle.probes[0]};
    const Probe second{text, needle, needle.probes[1]};
    const Probe third{text, needle, needle.probes[2]};
    const auto is_same = [&](char own, char found) {
        return own == (needle.ignores_case ? ascii_lower(found) : found);
    };
    const auto last = text.size() - wanted.size() - 31;
    const auto test = [&](std::size_t at) ANEL_AVX2 { return first.test(at) & second.test(at) & third.test(at); };
    for (std::size_t at = 0;; at = std::min(at + 32, last)) {
        while (at + 64 <= last && _mm256_movemask_epi8(test(at) | test(at + 32)) == 0) at += 64;
        auto candidates = static_cast<unsigned>(_mm256_movemask_epi8(test(at)));
        for (; candidates != 0; candidates &= candidates - 1) {
            const auto found = at + static_cast<std::size_t>(std::countr_zero(candidates));
            if (std::equal(wanted.begin(), wanted.end(), text.data() + found, is_same)) return found;
        }
        if (at == last) return text.npos;
    }
}

ANEL_AVX2 std::size_t find_ascii_escape(std::string_view text) {
    std::size_t at = 0;
    for (; at + 36 <= text.size(); at += 32) {
        // Most escapes are of accented letters, and have a digit from 8 to f in this place.
        const auto is_low = _mm256_cmpgt_epi8(_mm256_set1_epi8('8'), load(text.data() + at + 4));
        const auto is_escape = _mm256_cmpeq_epi8(load(text.data() + at), _mm256_set1_epi8('\\')) &
                               _mm256_cmpeq_epi8(load(text.data() + at + 2), _mm256_set1_epi8('0'));
        if (_mm256_movemask_epi8(is_escape & is_low) == 0) continue;
        if (const auto found = portable::find_ascii_escape(text.substr(at, 36)); found != text.npos) return at + found;
    }
    const auto found = portable::find_ascii_escape(text.substr(at));
    return found == text.npos ? found : at + found;
}

#undef ANEL_AVX2

constexpr TextScan scan{escape_quotes, unescape_quotes, find, find_ascii_escape};

}  // namespace avx2
#endif

}  // namespace

const TextScan portable_text_scan{portable::escape_quotes, portable::unescape_quotes, portable::find,
                                  portable::find_ascii_escape};

const TextScan& text_scan() {
#if defined(__x86_64__)
    if (__builtin_cpu_supports("avx2") != 0) return avx2::scan;
#endif
    return portable_text_scan;
}

std::size_t plain_length(std::string_view text) {
    return length_before(text, [](auto byte) { return (byte < ' ') | (byte > '~') | (byte == '\\'); });
}

std::string ascii_lower(std::string_view text) {
    std::string lower{text};
    for (char& byte : lower) byte = ascii_lower(byte);
    return lower;
}

Needle::Needle(std::string_view wanted, bool any_case)
    : text{any_case ? ascii_lower(wanted) : std::string{wanted}}, ignores_case{any_case} {
    if (text.empty()) return;
    constexpr std::string_view bytes_by_frequency = R"("\ e:t0a,on1i2srdcl.-u3456789mfp)";
    // Pick the rarest byte from each third of the needle. Spreading these bytes out reduces false matches, because
    // adjacent bytes often belong to a common word such as a JSON key.
    for (std::size_t third = 0; third < probes.size(); ++third) {
        auto& probe = probes[third] = third * text.size() / 3;
        for (auto at = probe; at < (third + 1) * text.size() / 3; ++at) {
            if (bytes_by_frequency.find(text[at]) > bytes_by_frequency.find(text[probe])) probe = at;
        }
    }
}

std::size_t Needle::find_in(std::string_view haystack, std::size_t from) const {
    const auto found = text_scan().find(haystack.substr(from), *this);
    return found == haystack.npos ? found : from + found;
}

}  // namespace anel
