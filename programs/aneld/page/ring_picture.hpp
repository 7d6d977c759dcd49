// Combines the metrics of all nodes into the "picture": the JSON snapshot of the ring that the status page displays.
// Rates and quantiles are computed over the last few seconds.
#pragma once

#include <array>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <nlohmann/json.hpp>
#include <string>

#include "anel/ids.hpp"
#include "common/base/instant.hpp"
#include "programs/aneld/monitoring/histogram.hpp"
#include "programs/aneld/page/output_tail.hpp"

namespace anel {

class RingPicture {
public:
    /// Describes the round that contains the given message; see read_last_round().
    using ReadRound = std::function<nlohmann::ordered_json(Sequence)>;

    RingPicture(NodeId self, std::size_t nodes_expected, ReadRound read_round = {})
        : self_{self}, nodes_expected_{nodes_expected}, read_round_{std::move(read_round)} {}

    /// @param documents  each node's metrics_json(), or an empty string if the node did not respond
    /// @return one line of JSON
    [[nodiscard]] std::string draw(const std::map<NodeId, std::string>& documents, const OutputTail& tail, Moment now);

private:
    using Json = nlohmann::ordered_json;
    using Buckets = std::array<std::uint64_t, Histogram::bucket_count>;
    /// The counters at one point in time, kept for computing rates.
    struct Sample {
        Instant at{};
        /// Cumulative histograms by name, for each node and incarnation.
        std::map<std::pair<NodeId, std::string>, std::map<std::string, Buckets>> nodes;
        std::uint64_t sequence = 0;
        std::uint64_t epoch = 0;
        std::uint64_t hop = 0;
    };
    /// A node that reports a view. The greatest one is believed: a node that was away or has just started does not know
    /// what led to the view, and among the others, the coordinator knows most.
    struct Witness {
        std::uint64_t previous_epoch = 0;
        bool is_coordinator = false;
        NodeId node;
        friend auto operator<=>(const Witness&, const Witness&) = default;
    };
    struct KeptView {
        Json view;
        Witness witness;
    };
    void draw_node(NodeId id, const Json& document, Sample& sample, Json& picture);
    void keep_views(NodeId of, const Json& views);
    /// If the ring has fewer nodes than expected, adds the nodes that left most recently to `nodes`, and marks them as
    /// not responding.
    void add_missing(Json& nodes) const;
    /// Returns how much each bucket of a histogram has grown over the last few seconds, summed over all nodes.
    [[nodiscard]] Buckets increase_of(const std::string& histogram) const;
    /// Returns a counter's increase per second since `first_epoch`, or null if the samples span too little time.
    [[nodiscard]] Json rate(std::uint64_t Sample::* counter, std::uint64_t first_epoch) const;
    /// Returns the next data point for the charts.
    [[nodiscard]] Json point_of(std::uint64_t pending, Moment now) const;
    /// Describes the last round. The `writer` field is set if we know which node wrote the round.
    /// @param own_last  the last sequence number known to this node
    [[nodiscard]] Json last_round(Sequence own_last) const;

    NodeId self_;
    std::size_t nodes_expected_;
    ReadRound read_round_;
    /// The range of sequence numbers that each node wrote most recently. Entries are kept after a node exits.
    std::map<NodeId, std::pair<std::uint64_t, std::uint64_t>> written_;
    std::deque<Sample> recent_;                ///< oldest first
    std::map<std::uint64_t, KeptView> views_;  ///< by epoch
};

}  // namespace anel
