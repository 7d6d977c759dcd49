#include "ring/services/status/ring_picture.hpp"

#include <algorithm>
#include <numeric>
#include <span>
#include <tuple>

#include "ring/core/version.hpp"
#include "ring/services/status/report_text.hpp"

namespace anel {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t views_shown = 12;
constexpr std::chrono::seconds recent_time{10};  ///< rates and quantiles cover this time
constexpr std::chrono::seconds rate_time_min{3};
constexpr const char* histograms[] = {"ack_us", "lap_us", "fsync_us"};

/// The time in milliseconds that this part of the values does not exceed; null if there are no values.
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

void RingPicture::draw_node(NodeId id, const Json& document, Basis& basis, Json& picture) {
    const auto& status = document.at("status");
    Grown grown{status.at("incarnation").get<std::string>(), {}};
    for (const auto* name : histograms) {
        auto& buckets = grown.histograms[name];
        for (const auto& pair : document.at(name))
            buckets.at(pair.at(0).get<std::size_t>()) = pair.at(1).get<std::uint64_t>();
    }
    basis.nodes[id] = std::move(grown);
    basis.sequence = std::max(basis.sequence, status.at("sequence").get<std::uint64_t>());
    const auto& token = document.at("token");
    const auto epoch = token.at("epoch").get<std::uint64_t>();
    const auto hop = token.at("hop").get<std::uint64_t>();
    // Show the newest token. The node before its holder reports the same hop, but not what happened to it since.
    const std::pair shown{basis.epoch, basis.hop};
    if (std::pair{epoch, hop} > shown || (std::pair{epoch, hop} == shown && status.value("holder", false))) {
        basis.epoch = epoch;
        basis.hop = hop;
        picture["token"] = token;
    }
    keep_views(id, document.at("views"));
    picture["nodes"].push_back({{"id", id.value},
                                {"answers", true},
                                {"status", status},
                                {"acks", document.at("acks")},
                                {"rejects", document.at("rejects")},
                                {"busys", document.at("busys")}});
}

void RingPicture::keep_views(NodeId of, const Json& views) {
    for (const auto& view : views) {
        const auto epoch = view.at("epoch").get<std::uint64_t>();
        // The coordinator knows why it made the view. A node that joins knows only of its own start.
        if (view.at("coordinator") == of.value || !views_.contains(epoch)) views_[epoch] = view;
    }
    while (views_.size() > views_shown) views_.erase(views_.begin());
}

void RingPicture::add_missing(Json& nodes) const {
    for (auto view = views_.rbegin(); view != views_.rend(); ++view) {
        for (const auto& id : view->second.value("members", Json::array())) {
            const auto at =
                std::find_if(nodes.begin(), nodes.end(), [&](const Json& node) { return node.at("id") >= id; });
            const bool is_shown = at != nodes.end() && at->at("id") == id;
            if (!is_shown && nodes.size() < nodes_expected_) nodes.insert(at, Json{{"id", id}, {"answers", false}});
        }
    }
}

RingPicture::Buckets RingPicture::grown(const std::string& histogram) const {
    Buckets sum{};
    for (const auto& [id, node] : recent_.back().nodes) {
        for (const auto& earlier : recent_) {
            const auto old = earlier.nodes.find(id);
            if (old == earlier.nodes.end() || old->second.incarnation != node.incarnation) continue;
            const auto& has = node.histograms.at(histogram);
            const auto& had = old->second.histograms.at(histogram);
            for (std::size_t bucket = 0; bucket < sum.size(); ++bucket)
                sum[bucket] += has[bucket] - std::min(has[bucket], had[bucket]);
            break;  // the oldest picture that has this node counts
        }
    }
    return sum;
}

/// The slope of the straight line that fits the counter best (least squares). The first and the last picture alone
/// would not do: with one round of five messages each second, the rate would jump with each round that comes or goes.
Json RingPicture::rate(std::uint64_t Basis::* counter, std::uint64_t first_epoch) const {
    const auto& last = recent_.back();
    const auto first = std::ranges::find_if(recent_, [&](const Basis& one) { return one.epoch >= first_epoch; });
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
    const auto ack = grown("ack_us");
    return {{"t", now.wall_us / 1000},
            {"queue", pending},
            {"messages", rate(&Basis::sequence, 0)},
            {"hops", rate(&Basis::hop, recent_.back().epoch)},
            {"ack_p50", quantile_ms(ack, 0.5)},
            {"ack_p99", quantile_ms(ack, 0.99)},
            {"lap", quantile_ms(grown("lap_us"), 0.5)},
            {"fsync", quantile_ms(grown("fsync_us"), 0.5)}};
}

std::string RingPicture::draw(const std::map<NodeId, std::string>& documents, const OutputTail& tail, Moment now) {
    Basis basis;
    basis.at = now.steady;
    Json picture{
        {"served_by", self_.value}, {"version", this_build().version}, {"token", nullptr}, {"nodes", Json::array()}};
    std::uint64_t pending = 0;
    for (const auto& [id, said] : documents) {
        const auto document = Json::parse(said, nullptr, false);
        try {
            draw_node(id, document, basis, picture);
            pending += document.at("status").at("pending_messages").get<std::uint64_t>();
        } catch (const std::exception&) {
            // The text is empty, or a node of another version has sent other metrics. The node is shown as silent.
            picture["nodes"].push_back({{"id", id.value}, {"answers", false}});
        }
    }
    add_missing(picture["nodes"]);
    picture["nodes_expected"] = nodes_expected_;
    std::erase_if(recent_, [&](const Basis& one) { return now.steady - one.at > recent_time; });
    if (!recent_.empty()) {
        // The counters must not go back if the only node that knows their last values is silent now.
        const auto& before = recent_.back();
        basis.sequence = std::max(basis.sequence, before.sequence);
        std::tie(basis.epoch, basis.hop) =
            std::max(std::pair{basis.epoch, basis.hop}, std::pair{before.epoch, before.hop});
    }
    recent_.push_back(std::move(basis));
    auto views = Json::array();
    for (const auto& [epoch, view] : views_) views.push_back(view);
    picture["views"] = views;
    picture["output"] = {{"bytes", tail.bytes}, {"lines", tail.lines}};
    picture["point"] = point_of(pending, now);
    return as_text(picture);
}

}  // namespace anel
