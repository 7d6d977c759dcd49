#include <bit>
#include <nlohmann/json.hpp>

#include "programs/aneld/monitoring/report_text.hpp"

namespace anel {
namespace {

using Json = nlohmann::ordered_json;

/// Returns the non-empty buckets as [[bucket, count], ...].
Json buckets_of(const Histogram& histogram) {
    auto list = Json::array();
    for (std::size_t bucket = 0; bucket < Histogram::bucket_count; ++bucket) {
        if (histogram.in_bucket(bucket) > 0) list.push_back({bucket, histogram.in_bucket(bucket)});
    }
    return list;
}

Json ids_of_votes(std::uint64_t votes) {
    auto list = Json::array();
    for (std::uint64_t id = 0; id < limits::nodes_max; ++id) {
        if ((votes >> id & 1U) != 0) list.push_back(id);
    }
    return list;
}

Json token_of(const TokenSeen& token) {
    Json json{{"epoch", token.epoch.value}, {"hop", token.hop.value}, {"open", nullptr}};
    if (!token.open) return json;
    auto bids = Json::array();
    for (const auto& bid : token.bids) {
        bids.push_back({{"node", bid.node.value}, {"frames", bid.frames}});
        // The timestamp is sent as a string, because JavaScript rounds large integers.
        if (bid.earliest) bids.back()["earliest"] = std::to_string(*bid.earliest);
    }
    json["open"] = {{"candidate", token.candidate.value}, {"votes", ids_of_votes(token.votes)}, {"bids", bids}};
    return json;
}

const char* code_of(TokenEvent::Kind kind) {
    switch (kind) {
        case TokenEvent::Kind::hop: return "hop";
        case TokenEvent::Kind::write: return "write";
        case TokenEvent::Kind::fenced: return "fenced";
    }
    return "";
}

const char* code_of(Departure departure) {
    switch (departure) {
        case Departure::left: return "left";
        case Departure::died: return "died";
        case Departure::lost: return "lost";
        case Departure::silent: return "silent";
    }
    return "";
}

/// Returns the events, newest first. A large ring reports fewer, so that the document fits into a control message.
Json events_of(const TokenHistory& history, NodeId self) {
    constexpr std::size_t bids_and_votes_max = 256;
    auto list = Json::array();
    for (std::size_t age = 0, listed = 0; age < history.size() && listed < bids_and_votes_max; ++age) {
        const auto& event = history.recent(age);
        listed += event.token.bids.size() + static_cast<std::size_t>(std::popcount(event.token.votes));
        auto& json = list.emplace_back(token_of(event.token));
        json["kind"] = code_of(event.kind);
        json["node"] = self.value;
        json["round"] = event.round.value;
        json["messages"] = event.messages;
        if (event.messages > 0) json["first"] = event.first.value;
    }
    return list;
}

Json views_of(const std::deque<ViewSeen>& views) {
    auto list = Json::array();
    for (const auto& view : views) {
        auto members = Json::array();
        for (const auto id : view.members) members.push_back(id.value);
        auto departures = Json::array();
        for (const auto& [id, how] : view.departures)
            departures.push_back({{"node", id.value}, {"kind", code_of(how)}});
        list.push_back({{"epoch", view.epoch.value},
                        {"coordinator", view.coordinator.value},
                        {"members", members},
                        {"why", view.why},
                        {"departures", departures},
                        {"wall_ms", view.wall_us / 1000}});
    }
    return list;
}

}  // namespace

std::string metrics_json(const Report& report, const ProcessInfo& process) {
    const auto& ring = report.ring;
    auto status = status_object(report, process);
    status.erase("timing");
    status.erase("living");
    auto living = nlohmann::ordered_json::array();
    for (const auto& [node, registration] : report.living) living.push_back(node.value);
    return as_text({{"status", status},
                    {"living", living},
                    {"token", token_of(report.token)},
                    {"written", {ring.written_first.value, ring.written_last.value}},
                    {"views", views_of(report.views)},
                    {"events", events_of(report.history, process.settings.node.self)},
                    {"acks", ring.acks},
                    {"rejects", ring.rejects},
                    {"busys", ring.busys},
                    {"ack_us", buckets_of(report.histograms.ack_us)},
                    {"lap_us", buckets_of(report.histograms.lap_us)},
                    {"fsync_us", buckets_of(process.sync_us.now())}});
}

}  // namespace anel
