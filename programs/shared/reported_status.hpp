// The status of a node, as the commands read it. docs/reference/json.md describes the fields.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

namespace anel::command {

struct ReportedStatus {
    struct LivingNode {
        std::uint64_t node = 0;
        std::string address;
        std::string cluster_address;
    };
    struct Reader {
        std::string name;
        std::uint64_t sequence = 0;
        std::uint64_t behind = 0;
        std::optional<std::string> backup;  ///< set for the hold of a backup
    };

    nlohmann::json json;  ///< the whole report, which may have fields that this version does not know

    std::uint64_t node = 0;
    std::string incarnation;
    std::string version;
    std::string commit;
    std::string data;
    std::optional<std::int64_t> time_ms;
    std::uint64_t http_port = 0;
    std::string http_bind = "*";

    std::string state;
    bool taking_pushes = false;
    std::optional<std::string> refuses_because;
    std::vector<std::string> warnings;  ///< each has a hint; the node may still accept messages
    bool open_to_network = false;
    std::optional<std::string> power_cut_risk;

    std::uint64_t epoch = 0;
    std::vector<std::uint64_t> members;
    std::vector<std::string> incarnations;  ///< of the members
    std::uint64_t nodes_expected = 0;
    std::optional<std::vector<LivingNode>> living;
    std::string mode;
    std::string configured_mode;
    bool holder = false;
    bool parked = false;
    std::uint64_t pending_messages = 0;

    std::string ledger;
    std::uint64_t round = 0;
    std::uint64_t sequence = 0;
    bool is_replicated = false;
    std::optional<std::uint64_t> folder_round;
    std::optional<std::string> settings_summary;
    std::vector<Reader> readers;
    std::optional<std::uint64_t> backup_age_seconds;
    std::optional<std::uint64_t> upload_age_seconds;
    std::optional<std::uint64_t> idempotency_window_seconds;

    [[nodiscard]] bool is_operational() const { return state == "operational"; }
    [[nodiscard]] bool misses_nodes() const { return members.size() < nodes_expected; }
};

/// A field that is missing or has another type keeps its default, because another version may have written the report.
[[nodiscard]] ReportedStatus parse_status(nlohmann::json report);

}  // namespace anel::command
