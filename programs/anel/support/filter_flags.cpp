#include "programs/anel/support/filter_flags.hpp"

#include <algorithm>
#include <format>
#include <tuple>

#include "common/reading/field_names.hpp"
#include "store/search/search_text.hpp"

namespace anel::command {

void add_filter_options(Command& command, FilterFlags& flags) {
    auto& filter = flags.rest;
    command.add(
        "--where", &flags.conditions,
        "Select messages by a field, such as actor.id=u123, 'cents>500' or '@hour>=18', with =, !=, <, <=, > or >=; "
        "repeatable. All must hold, but of several = for one field, any one",
        "CONDITION");
    command.add("--client", &filter.clients,
                "Select messages from this client id and those below it, or from the ids that match a shell pattern; "
                "repeatable (jsonl format only)",
                "PATTERN");
    command.add("--exclude-client", &filter.excluded_clients,
                "Omit the messages that --client would select; repeatable", "PATTERN");
    command.add("--grep", &filter.texts,
                "Select messages whose payload contains this literal string; if repeated, all must match", "TEXT");
    command.add("--exclude", &filter.excluded_texts, "Omit messages whose payload contains this string; repeatable",
                "TEXT");
    command.add("-i", &filter.ignores_case, "Ignore case in --grep and --exclude");
    command.add("-w", &filter.whole_words, "Match whole words, like grep -w; faster on indexed archives");
}

std::string passed_piece_text(Sequence piece) {
    return std::format(
        "--where has passed over long lines that are stored in pieces and contain its value or field, as in sequence "
        "{}; find "
        "them with --grep",
        piece.value);
}

Result<FilterOptions> choose_filter(const FilterFlags& flags) {
    auto filter = flags.rest;
    constexpr const char* client = "a client id, or a pattern such as 'orders/*'";
    constexpr const char* text = "a non-empty string";
    for (const auto& [name, values, allowed] : {std::tuple{"--client", &filter.clients, client},
                                                {"--exclude-client", &filter.excluded_clients, client},
                                                {"--grep", &filter.texts, text},
                                                {"--exclude", &filter.excluded_texts, text}}) {
        if (std::ranges::any_of(*values, &std::string::empty)) return invalid_value(name, "", allowed);
    }
    if ((filter.whole_words || filter.ignores_case) && filter.texts.empty() && filter.excluded_texts.empty()) {
        return failure(ErrorCode::bad_configuration,
                       std::format("{} requires --grep or --exclude", filter.whole_words ? "-w" : "-i"));
    }
    for (const auto& condition : flags.conditions) {
        if (const auto added = add_condition(filter, condition); !added) {
            return failure(ErrorCode::bad_configuration,
                           std::format("invalid --where '{}': {}", condition, added.error().cause));
        }
    }
    if (needs_zone(filter.fields())) filter.zone = TimeZone::local();
    filter.unicode_words = filter.whole_words && has_utf8_locale();
    return filter;
}

}  // namespace anel::command
