#include "ring/status/ring_picture.hpp"

#include <algorithm>
#include <numeric>
#include <span>

#include "ring/status/report_text.hpp"

namespace anel {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::size_t views_shown = 12;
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

Json rate(std::uint64_t now, std::uint64_t before, double seconds) {
    if (now < before || seconds <= 0) return nullptr;
    return static_cast<double>(now - before) / seconds;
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
    if (std::pair{epoch, hop} > std::pair{basis.epoch, basis.hop}) {
        basis.epoch = epoch;
        basis.hop = hop;
        // Nodes report the token as they last saw it. Show the newest of these.
        picture["token"] = token;
    }
    keep_views(document.at("views"));
    picture["nodes"].push_back({{"id", id.value},
                                {"answers", true},
                                {"status", status},
                                {"acks", document.at("acks")},
                                {"rejects", document.at("rejects")},
                                {"busys", document.at("busys")}});
}

void RingPicture::keep_views(const Json& views) {
    for (const auto& view : views) {
        const auto epoch = view.at("epoch").get<std::uint64_t>();
        // Keep the reason of the node that noticed first. Others only heard of it, or joined later.
        const auto [known, is_new] = views_.try_emplace(epoch, view);
        if (!is_new && view.at("wall_ms") < known->second.at("wall_ms")) known->second = view;
    }
    while (views_.size() > views_shown) views_.erase(views_.begin());
}

void RingPicture::add_missing(Json& nodes) const {
    for (auto view = views_.rbegin(); view != views_.rend(); ++view) {
        for (const auto& id : view->second.value("members", Json::array())) {
            const auto place =
                std::find_if(nodes.begin(), nodes.end(), [&](const Json& node) { return node.at("id") >= id; });
            const bool is_shown = place != nodes.end() && place->at("id") == id;
            if (!is_shown && nodes.size() < nodes_expected_) nodes.insert(place, Json{{"id", id}, {"answers", false}});
        }
    }
}

RingPicture::Buckets RingPicture::grown(const Basis& basis, const std::string& histogram) const {
    Buckets sum{};
    for (const auto& [id, node] : basis.nodes) {
        const auto old = before_->nodes.find(id);
        if (old == before_->nodes.end() || old->second.incarnation != node.incarnation) continue;
        const auto& has = node.histograms.at(histogram);
        const auto& had = old->second.histograms.at(histogram);
        for (std::size_t bucket = 0; bucket < sum.size(); ++bucket)
            sum[bucket] += has[bucket] - std::min(has[bucket], had[bucket]);
    }
    return sum;
}

Json RingPicture::point_of(const Basis& basis, std::uint64_t pending, Moment now) const {
    Json point{{"t", now.wall_us / 1000}, {"queue", pending}};
    if (!before_) return point;
    const double seconds = std::chrono::duration<double>(now.steady - before_->at).count();
    point["messages"] = rate(basis.sequence, before_->sequence, seconds);
    point["hops"] = basis.epoch == before_->epoch ? rate(basis.hop, before_->hop, seconds) : Json{};
    const auto ack = grown(basis, "ack_us");
    point["ack_p50"] = quantile_ms(ack, 0.5);
    point["ack_p99"] = quantile_ms(ack, 0.99);
    point["lap"] = quantile_ms(grown(basis, "lap_us"), 0.5);
    point["fsync"] = quantile_ms(grown(basis, "fsync_us"), 0.5);
    return point;
}

RingPicture::Drawn RingPicture::draw(const std::map<NodeId, std::string>& documents, const OutputTail& tail,
                                     Moment now) {
    Basis basis;
    basis.at = now.steady;
    Json picture{{"served_by", self_.value}, {"version", ANEL_VERSION}, {"token", nullptr}, {"nodes", Json::array()}};
    std::uint64_t pending = 0;
    for (const auto& [id, said] : documents) {
        const auto document = Json::parse(said, nullptr, false);
        try {
            draw_node(id, document, basis, picture);
            pending += document.at("status").at("pending_messages").get<std::uint64_t>();
        } catch (const std::exception&) {
            // The text is empty, or a node of another version has sent other figures. The node is shown as silent.
            picture["nodes"].push_back({{"id", id.value}, {"answers", false}});
        }
    }
    add_missing(picture["nodes"]);
    picture["nodes_expected"] = nodes_expected_;
    // The number of messages must not go back if the only node that knows the last ones is silent now.
    if (before_) basis.sequence = std::max(basis.sequence, before_->sequence);
    const auto point = point_of(basis, pending, now);
    auto views = Json::array();
    for (const auto& [epoch, view] : views_) views.push_back(view);
    picture["views"] = views;
    picture["output"] = {{"bytes", tail.bytes}, {"lines", tail.lines}};
    picture["point"] = point;
    before_ = std::move(basis);
    return {as_text(picture), as_text(point)};
}

}  // namespace anel
