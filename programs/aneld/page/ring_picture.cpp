#include "programs/aneld/page/ring_picture.hpp"

#include <algorithm>
#include <numeric>
#include <span>
#include <tuple>
#include <utility>

#include "programs/aneld/monitoring/report_text.hpp"
#include "ring/core/version.hpp"

namespace anel {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t views_shown = 12;
constexpr std::chrono::seconds recent_time{10};  ///< the window for rates and quantiles
constexpr std::chrono::seconds rate_time_min{3};
constexpr const char* histograms[] = {"ack_us", "lap_us", "fsync_us"};

/// Returns the given quantile in milliseconds, or null if the histogram is empty.
Json quantile_ms(std::span<const std::uint64_t> buckets, double part) {
    const auto count = std::accumulate(buckets.begin(), buckets.end(), std::uint64_t{0});
    if (count == 0) return nullptr;
    const double wanted = part * static_cast<double>(count);
    double below = 0;
    for (std::size_t bucket = 0; bucket < buckets.size(); ++bucket) {
        const auto here = static_cast<double>(buckets[bucket]);
        if (below + here >= wanted) {
            const auto least = static_cast<double>(Histogram::least_of(bucket));
            const auto width = static_cast<double>(Histogram::least_of(bucket + 1)) - least;
            return (least + width * (wanted - below) / here) / 1000;
        }
        below += here;
    }
    return nullptr;
}

}  // namespace

void RingPicture::draw_node(NodeId id, const Json& document, Sample& sample, Json& picture) {
    const auto& status = document.at("status");
    std::map<std::string, Buckets> totals;
    for (const auto* name : histograms) {
        auto& buckets = totals[name];
        for (const auto& pair : document.at(name))
            buckets.at(pair.at(0).get<std::size_t>()) = pair.at(1).get<std::uint64_t>();
    }
    sample.nodes[{id, status.at("incarnation").get<std::string>()}] = std::move(totals);
    sample.sequence = std::max(sample.sequence, status.at("sequence").get<std::uint64_t>());
    const auto& token = document.at("token");
    const auto epoch = token.at("epoch").get<std::uint64_t>();
    const auto hop = token.at("hop").get<std::uint64_t>();
    // Show the newest token. The holder and its predecessor report the same hop, but the holder's state is more recent.
    const std::pair shown{sample.epoch, sample.hop};
    if (std::pair{epoch, hop} > shown || (std::pair{epoch, hop} == shown && status.value("holder", false))) {
        sample.epoch = epoch;
        sample.hop = hop;
        picture["token"] = token;
        picture["token"]["seen_by"] = id.value;
    }
    if (document.at("written").at(1) != 0) document.at("written").get_to(written_[id]);
    keep_views(id, document.at("views"));
    picture["nodes"].push_back({{"id", id.value},
                                {"answers", true},
                                {"status", status},
                                {"events", document.at("events")},
                                {"acks", document.at("acks")},
                                {"rejects", document.at("rejects")},
                                {"busys", document.at("busys")}});
}

void RingPicture::keep_views(NodeId of, const Json& views) {
    for (std::uint64_t previous = 0; const auto& view : views) {
        const auto epoch = view.at("epoch").get<std::uint64_t>();
        const Witness witness{std::exchange(previous, epoch), view.at("coordinator") == of.value, of};
        if (auto& kept = views_[epoch]; witness >= kept.witness) kept = {view, witness};
    }
    while (views_.size() > views_shown) views_.erase(views_.begin());
}

void RingPicture::add_missing(Json& nodes) const {
    for (auto view = views_.rbegin(); view != views_.rend(); ++view) {
        for (const auto& id : view->second.view.value("members", Json::array())) {
            const auto at =
                std::find_if(nodes.begin(), nodes.end(), [&](const Json& node) { return node.at("id") >= id; });
            const bool is_shown = at != nodes.end() && at->at("id") == id;
            if (!is_shown && nodes.size() < nodes_expected_) nodes.insert(at, Json{{"id", id}, {"answers", false}});
        }
    }
}

RingPicture::Buckets RingPicture::increase_of(const std::string& histogram) const {
    Buckets sum{};
    for (const auto& [id, node] : recent_.back().nodes) {
        for (const auto& earlier : recent_) {
            const auto old = earlier.nodes.find(id);
            if (old == earlier.nodes.end()) continue;
            const auto& has = node.at(histogram);
            const auto& had = old->second.at(histogram);
            for (std::size_t bucket = 0; bucket < sum.size(); ++bucket)
                sum[bucket] += has[bucket] - std::min(has[bucket], had[bucket]);
            break;  // compare with the oldest sample that includes this node
        }
    }
    return sum;
}

/// Uses a least-squares fit. Comparing only the first and last samples would make the rate jump whenever a round enters
/// or leaves the window.
Json RingPicture::rate(std::uint64_t Sample::* counter, std::uint64_t first_epoch) const {
    const auto& last = recent_.back();
    const auto first = std::ranges::find_if(recent_, [&](const Sample& one) { return one.epoch >= first_epoch; });
    if (last.at - first->at < rate_time_min) return nullptr;
    double count = 0, times = 0, values = 0, squares = 0, products = 0;
    for (auto one = first; one != recent_.end(); ++one) {
        const double time = std::chrono::duration<double>(one->at - first->at).count();
        const auto value = static_cast<double>((*one).*counter - (*first).*counter);
        count += 1;
        times += time;
        values += value;
        squares += time * time;
        products += time * value;
    }
    return (count * products - times * values) / (count * squares - times * times);
}

Json RingPicture::point_of(std::uint64_t pending, Moment now) const {
    const auto ack = increase_of("ack_us");
    return {{"t", now.wall_us / 1000},
            {"queue", pending},
            {"messages", rate(&Sample::sequence, 0)},
            {"hops", rate(&Sample::hop, recent_.back().epoch)},
            {"ack_p50", quantile_ms(ack, 0.5)},
            {"ack_p99", quantile_ms(ack, 0.99)},
            {"lap", quantile_ms(increase_of("lap_us"), 0.5)},
            {"fsync", quantile_ms(increase_of("fsync_us"), 0.5)}};
}

Json RingPicture::last_round(Sequence own_last) const {
    // Choose the newest message whose writer we can identify. `own_last` is safe to use, because we read it before
    // querying the other nodes, so the node that wrote it has included it in its report. Another node's last message
    // may have been written after we queried its writer.
    auto newest = own_last;
    for (const auto& [id, range] : written_) newest = std::max(newest, Sequence{range.second});
    auto round = read_round_ ? read_round_(newest) : Json{};
    if (round.is_null()) return round;
    const auto first = round.at("first").get<std::uint64_t>();
    for (const auto& [id, range] : written_) {
        if (range.first <= first && first <= range.second) round["writer"] = id.value;
    }
    return round;
}

std::string RingPicture::draw(const std::map<NodeId, std::string>& documents, const OutputTail& tail, Moment now) {
    Sample sample;
    sample.at = now.steady;
    Json picture{
        {"served_by", self_.value}, {"version", this_build().version}, {"token", nullptr}, {"nodes", Json::array()}};
    std::uint64_t pending = 0;
    Sequence own_last;
    for (const auto& [id, text] : documents) {
        const auto document = Json::parse(text, nullptr, false);
        try {
            draw_node(id, document, sample, picture);
            pending += document.at("status").at("pending_messages").get<std::uint64_t>();
            if (id == self_) document.at("status").at("sequence").get_to(own_last.value);
        } catch (const std::exception&) {
            // The response is empty or comes from an incompatible version. Show the node as not responding.
            picture["nodes"].push_back({{"id", id.value}, {"answers", false}});
        }
    }
    add_missing(picture["nodes"]);
    picture["nodes_expected"] = nodes_expected_;
    std::erase_if(recent_, [&](const Sample& one) { return now.steady - one.at > recent_time; });
    if (!recent_.empty()) {
        // The counters are maximums over all nodes. Do not let them decrease if the node that was furthest ahead stops
        // responding.
        const auto& before = recent_.back();
        sample.sequence = std::max(sample.sequence, before.sequence);
        std::tie(sample.epoch, sample.hop) =
            std::max(std::pair{sample.epoch, sample.hop}, std::pair{before.epoch, before.hop});
    }
    recent_.push_back(std::move(sample));
    auto views = Json::array();
    for (const auto& [epoch, kept] : views_) views.push_back(kept.view);
    picture["views"] = views;
    picture["output"] = {{"bytes", tail.bytes}, {"lines", tail.lines}};
    picture["last_round"] = last_round(own_last);
    picture["point"] = point_of(pending, now);
    return as_text(picture);
}

}  // namespace anel
