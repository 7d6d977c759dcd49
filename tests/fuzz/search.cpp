// Fuzzes the feed's `search` request, from parsing it to running its filter.
#include "common/protocol/feed_protocol.hpp"
#include "ring/core/output_format.hpp"
#include "store/search/message_filter.hpp"
#include "tests/fuzz/target.hpp"

namespace anel::fuzz {
namespace {

/// Returns the text of one message in each output format.
std::vector<std::string> texts_of(std::string_view payload) {
    std::vector<std::string> texts;
    for (const auto format : {OutputFormat::classic, OutputFormat::jsonl})
        append_message(texts.emplace_back(), format, {{1}, "orders/1", {1}, {1}, {1}, {0, payload}, "t"});
    return texts;
}

/// Besides some fixed text, the filter meets its own patterns, so that there are matches.
void run_filter(const FilterOptions& options) {
    std::string payload = R"({"user":"Jos\u00e9 São","from":"10.0.0.7)";
    for (const auto& text : options.texts) payload += " " + text;
    payload += R"("})";
    MessageFilter filter{options};
    static_cast<void>(filter.query());
    require(filter.matches_in(payload).size() == payload.size(), "each byte is marked or not");
    for (const auto& text : texts_of(payload)) {
        const RoundText round{.round = {1}, .first = {1}, .count = 1, .text = text};
        MessageParser parser{round};
        const bool passes = filter.passes(*parser.next());
        filter.prefilter().start(text);
        require(!passes || filter.prefilter().next(text.data()) < text.data() + text.size(),
                "the prefilter never hides a match");
        require(passes || options.names_clients() || !options.excluded_texts.empty() || !options.fields().empty(),
                "a text is found in itself");
    }
}

void read_search_request(BytesView input) {
    const auto request = decode_feed_request(input);
    const auto* search = request ? std::get_if<FeedSearch>(&*request) : nullptr;
    if (search == nullptr) return;
    require(check_filter_limits(search->filter).has_value(), "an accepted filter is within the limits");
    require(decode_feed_request(encode(*request)) == *request, "a search is the same after packing it again");
    run_filter(search->filter);
}

std::vector<Bytes> search_requests() {
    const Cursor cursor{{0x5d1c07a9}, {100}, 7};
    return {
        encode(FeedSearch{cursor, {200}, {.texts = {"josé", "10.0.0.7"}, .whole_words = true, .ignores_case = true}}),
        encode(FeedSearch{cursor,
                          {200},
                          {.comparisons = {{"n", Relation::less, "-1.5e3"}, {"@hour", Relation::equal, "9"}},
                           .zone = TimeZone::parse("3600 1000 7200").value()}}),
        encode(FeedSearch{cursor, {200}, {.conditions = {{"from", {"10.0.0.7", ""}}, {"user", {"José São"}}}}}),
        encode(FeedSearch{{}, {1}, {{"orders/*"}, {"[a-c]?"}, {R"("user":)"}, {"S"}, true, false, true}})};
}

}  // namespace

Target search_target() { return {"search", read_search_request, search_requests}; }

}  // namespace anel::fuzz
