// Makes the picture of the whole ring for the status page, from the metrics of each node. Rates and quantiles are
// computed from the pictures of the last seconds.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "anel/ids.hpp"
#include "common/instant.hpp"
#include "ring/node/histogram.hpp"
#include "ring/services/status/output_tail.hpp"

namespace anel {

class RingPicture {
public:
    RingPicture(NodeId self, std::size_t nodes_expected) : self_{self}, nodes_expected_{nodes_expected} {}

    /// @param documents  from metrics_json() of each node. One whose text is empty is shown as silent.
    /// @return one line of JSON
    [[nodiscard]] std::string draw(const std::map<NodeId, std::string>& documents, const OutputTail& tail, Moment now);

private:
    using Json = nlohmann::ordered_json;
    using Buckets = std::array<std::uint64_t, Histogram::bucket_count>;
    /// Metrics of one node that only grow.
    struct Grown {
        std::string incarnation;
        std::map<std::string, Buckets> histograms;
    };
    /// The part of a picture with which later ones are compared.
    struct Basis {
        Instant at{};
        std::map<NodeId, Grown> nodes;
        std::uint64_t sequence = 0;
        std::uint64_t epoch = 0;
        std::uint64_t hop = 0;
    };
    void draw_node(NodeId id, const Json& document, Basis& basis, Json& picture);
    void keep_views(NodeId of, const Json& views);
    /// While the ring has fewer nodes than expected, adds those as silent that were members last.
    void add_missing(Json& nodes) const;
    /// What was added to a histogram in the last seconds, on all nodes together.
    [[nodiscard]] Buckets grown(const std::string& histogram) const;
    /// By how much a counter grew per second, in the pictures from this epoch on; null: these cover too short a time.
    [[nodiscard]] Json rate(std::uint64_t Basis::* counter, std::uint64_t first_epoch) const;
    /// The part of a picture that the charts keep.
    [[nodiscard]] Json point_of(std::uint64_t pending, Moment now) const;

    NodeId self_;
    std::size_t nodes_expected_;
    std::deque<Basis> recent_;             ///< the newest last
    std::map<std::uint64_t, Json> views_;  ///< by epoch
};

}  // namespace anel
