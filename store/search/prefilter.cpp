#include "store/search/prefilter.hpp"

#include <algorithm>
#include <array>
#include <cstring>

#include "common/text/escape.hpp"
#include "store/search/search_text.hpp"

namespace anel {
namespace {

/// With more than this, parsing each message is faster than a search for each alternative.
constexpr std::size_t alternatives_max = 32;
/// A shorter run is in too many lines, so it pays to look for characters outside ASCII too.
constexpr std::size_t selective_run_bytes = 3;

/// Returns the two longest runs, the longer one first. They may be empty.
std::array<std::string_view, 2> longest_runs(std::string_view text) {
    std::array<std::string_view, 2> longest{};
    const auto ends_run = [](char byte) { return !is_plain(byte) || byte == '"' || byte == '/'; };
    while (!text.empty()) {
        const std::string_view run{text.begin(), std::ranges::find_if(text, ends_run)};
        if (run.size() > longest[1].size()) longest[1] = run;
        if (run.size() > longest[0].size()) std::swap(longest[0], longest[1]);
        text.remove_prefix(std::min(run.size() + 1, text.size()));
    }
    return longest;
}

/// Returns the characters outside ASCII that the output never escapes by itself.
std::vector<std::string_view> printable_non_ascii(std::string_view text) {
    std::vector<std::string_view> found;
    while (!text.empty()) {
        const std::size_t length = printable_length(text);
        if (length > 1) found.push_back(text.substr(0, length));
        text.remove_prefix(std::max<std::size_t>(length, 1));
    }
    return found;
}

}  // namespace

std::size_t Prefilter::Hit::from(std::size_t begin, std::size_t end, const auto& find) {
    if (offset < begin) offset = std::min(find(begin), end);
    return *offset;
}

Prefilter::Run Prefilter::run_of(std::string_view text, bool ignores_case) {
    for (const char character : text) characters_.set(static_cast<std::size_t>(ascii_lower(character)));
    return {Needle{text, ignores_case}};
}

void Prefilter::require(std::string_view text, bool ignores_case) {
    const auto runs = longest_runs(text);
    for (const auto run : runs) {
        if (!run.empty()) required_.push_back({run_of(run, ignores_case)});
    }
    if (runs[0].size() >= selective_run_bytes) return;
    const auto others = printable_non_ascii(text);
    if (!others.empty()) require_character(others.front(), ignores_case);
    if (others.size() > 1) require_character(others.back(), ignores_case);
}

void Prefilter::require_character(std::string_view character, bool ignores_case) {
    auto& spellings = required_.emplace_back();
    const auto allow = [&](std::string_view variant) {
        spellings.push_back({Needle{variant}});
        spellings.push_back({Needle{first_json_escape(variant), true}});
    };
    if (ignores_case) std::ranges::for_each(case_variants(character), allow);
    else allow(character);
}

void Prefilter::require_one_of(const std::set<std::string, std::less<>>& texts) {
    if (texts.size() == 1) return require(*texts.begin(), false);
    const auto has_run = [](std::string_view text) { return !longest_runs(text)[0].empty(); };
    if (texts.size() > alternatives_max || !std::ranges::all_of(texts, has_run)) return;
    auto& alternatives = required_.emplace_back();
    for (const auto& text : texts) alternatives.push_back(run_of(longest_runs(text)[0], false));
}

void Prefilter::start(std::string_view output) {
    output_ = output;
    base64_.hit = escape_ = all_runs_ = {};
    for (auto& alternatives : required_) {
        for (auto& run : alternatives) run.hit = {};
    }
}

const char* Prefilter::next(const char* line) {
    if (required_.empty()) return line;
    const auto begin = static_cast<std::size_t>(line - output_.data());
    const std::size_t end = output_.size();
    return output_.data() + std::min({all_runs_.from(begin, end, [&](std::size_t at) { return find_all_runs(at); }),
                                      escape_.from(begin, end, [&](std::size_t at) { return find_escape(at); }),
                                      find_run(base64_, begin)});
}

std::size_t Prefilter::find_run(Run& run, std::size_t begin) const {
    return run.hit.from(begin, output_.size(), [&](std::size_t at) { return run.needle.find_in(output_, at); });
}

/// The requirements take turns to advance the line, so the rarest one sets the pace.
std::size_t Prefilter::find_all_runs(std::size_t line) {
    for (std::size_t turn = 0, met = 0;; turn = (turn + 1) % required_.size()) {
        std::size_t hit = output_.size();
        for (auto& run : required_[turn]) hit = std::min(hit, find_run(run, line));
        if (hit == output_.size() || required_.size() == 1) return hit;
        if (const auto* before = static_cast<const char*>(::memrchr(output_.data() + line, '\n', hit - line))) {
            line = static_cast<std::size_t>(before + 1 - output_.data());
            met = 0;
        }
        if (++met == required_.size()) return hit;
    }
}

/// Finds the next `\u00XX` that stands for a character of a run.
std::size_t Prefilter::find_escape(std::size_t begin) const {
    for (auto rest = output_.substr(begin);;) {
        const std::size_t found = text_scan().find_ascii_escape(rest);
        if (found == rest.npos) return found;
        rest.remove_prefix(found + 2);
        auto digits = rest;
        const auto character = take_hex(digits, 4);
        if (character && characters_[static_cast<std::size_t>(ascii_lower(static_cast<char>(*character)))])
            return output_.size() - rest.size();
    }
}

}  // namespace anel
