// Makes the picture of the whole ring for the status page, from the figures of each node. Rates and quantiles are
// computed from the difference to the previous picture.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>

#include "common/ids.hpp"
#include "common/instant.hpp"
#include "ring/daemon/histogram.hpp"
#include "ring/status/output_tail.hpp"

namespace anel {

class RingPicture {
public:
    RingPicture(NodeId self, std::size_t nodes_expected) : self_{self}, nodes_expected_{nodes_expected} {}

    struct Drawn {
        std::string picture;  ///< one line of JSON
        std::string point;    ///< the part of it that charts keep, one line of JSON
    };
    /// @param documents  from figures_json() of each node. One whose text is empty is shown as silent.
    [[nodiscard]] Drawn draw(const std::map<NodeId, std::string>& documents, const OutputTail& tail, Moment now);
    /// Call this after a pause, so that the next rates are not computed from an old picture.
    void forget_rates() { before_.reset(); }

private:
    using Json = nlohmann::ordered_json;
    using Buckets = std::array<std::uint64_t, Histogram::bucket_count>;
    /// Figures of one node that only grow.
    struct Grown {
        std::string incarnation;
        std::map<std::string, Buckets> histograms;
    };
    /// The part of a picture with which the next one is compared.
    struct Basis {
        Instant at{};
        std::map<NodeId, Grown> nodes;
        std::uint64_t sequence = 0;
        std::uint64_t epoch = 0;
        std::uint64_t hop = 0;
    };
    void draw_node(NodeId id, const Json& document, Basis& basis, Json& picture);
    void keep_views(const Json& views);
    /// While the ring has fewer nodes than expected, adds those as silent that were members last.
    void add_missing(Json& nodes) const;
    /// What was added to a histogram since the last picture, on all nodes together.
    [[nodiscard]] Buckets grown(const Basis& basis, const std::string& histogram) const;
    [[nodiscard]] Json point_of(const Basis& basis, std::uint64_t pending, Moment now) const;

    NodeId self_;
    std::size_t nodes_expected_;
    std::optional<Basis> before_;
    std::map<std::uint64_t, Json> views_;  ///< by epoch
};

}  // namespace anel
