#include "programs/aneld/page/last_round.hpp"

#include <algorithm>
#include <map>

#include "programs/aneld/page/output_tail.hpp"
#include "store/read/folder_reader.hpp"

namespace anel {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t messages_shown = 10;
constexpr std::size_t round_lines_shown = 100;

Json message_json(const ParsedMessage& message) {
    Json json{{"sequence", message.sequence.value},
              {"node", message.node.value},
              {"text", truncated_for_page(message.payload().value_or(""))}};
    // The timestamp is sent as a string, because JavaScript rounds large integers.
    if (message.client) json["timestamp"] = std::to_string(message.client->timestamp);
    return json;
}

Json round_json(const RoundText& round) {
    auto messages = Json::array();
    std::map<NodeId, std::uint64_t> counts;
    MessageParser parser{round};
    while (const auto* message = parser.next()) {
        ++counts[message->node];
        if (messages.size() < messages_shown) messages.push_back(message_json(*message));
    }
    auto bids = Json::array();
    for (const auto& [node, count] : counts) bids.push_back({{"node", node.value}, {"count", count}});
    return {{"round", round.round.value},
            {"first", round.first.value},
            {"count", round.count},
            {"bids", bids},
            {"messages", messages}};
}

}  // namespace

Json read_last_round(const std::string& folder, Sequence newest, RoundLines lines) {
    // Include rounds that are not durable yet, because waiting for a sync would delay health checks. Create a new
    // reader for each call, because a cached reader would keep deleted files open while nobody is viewing the page.
    FolderReader reader{folder, ReadLevel::decided};
    if (newest.value == 0 || !reader.refresh() || reader.end().value == 0) return nullptr;
    const auto entry = reader.round_of(std::min(newest, reader.end())).value_or(std::nullopt);
    if (!entry) return nullptr;
    const auto batch = reader.read({.sequence = {entry->first.value - 1}}, 1);
    if (!batch || batch->rounds.empty()) return nullptr;
    const auto& round = batch->rounds.front();
    auto json = round_json(round);
    json["file"] = reader.output().name_of(reader.manifest().with_sequence(round.first));
    if (lines == RoundLines::included) {
        json["lines"] = lines_for_page(round.text, round_lines_shown);
        json["line_count"] = std::ranges::count(round.text, '\n');
    }
    return json;
}

}  // namespace anel
