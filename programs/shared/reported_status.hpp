// The status of a node, as the node writes it and the commands read it. docs/reference/json.md describes the fields.
#pragma once

#include <cstdint>
#include <nlohmann/json.hpp>
#include <optional>
#include <string>
#include <vector>

namespace anel {

struct ReportedStatus {
    struct LivingNode {
        std::uint64_t node = 0;
        std::string address;
        std::string cluster_address;
        std::string version;
        std::vector<std::uint64_t> protocols;
    };
    struct Reader {
        std::string name;
        std::uint64_t sequence = 0;
        std::uint64_t behind = 0;
        std::optional<std::string> backup{};  ///< set for the hold of a backup
    };

    std::uint64_t node = 0;
    std::string incarnation;
    std::string version;
    std::string commit;
    std::vector<std::uint64_t> protocols;
    std::string state;
    bool taking_pushes = false;
    std::optional<std::string> refuses_because;
    std::vector<std::string> warnings;  ///< each has a hint; the node may still accept messages
    std::uint64_t epoch = 0;
    std::optional<std::uint64_t> coordinator{};
    std::vector<std::uint64_t> members{};
    std::vector<std::string> incarnations{};  ///< of the members
    std::string ledger;
    std::uint64_t nodes_expected = 0;
    std::uint64_t segment = 0;
    std::uint64_t round = 0;
    std::uint64_t sequence = 0;
    std::uint64_t durable_round = 0;
    std::vector<Reader> readers{};
    std::optional<std::int64_t> backup_age_seconds;
    std::optional<std::int64_t> audit_age_seconds;
    std::optional<std::int64_t> upload_age_seconds;
    bool holder = false;
    bool parked = false;
    std::uint64_t pending_messages = 0;
    std::uint64_t pending_bytes = 0;
    std::uint64_t sessions = 0;
    std::uint64_t idempotency_keys = 0;
    std::optional<std::int64_t> idempotency_window_seconds;
    std::uint64_t clients = 0;
    std::uint64_t connections = 0;
    bool keys_needed = false;
    bool open_to_network = false;
    std::optional<std::string> power_cut_risk;
    std::uint64_t connections_max = 0;
    std::uint64_t memory_bytes = 0;
    std::uint64_t memory_bytes_max = 0;
    std::int64_t uptime_ms = 0;
    std::int64_t token_timeout_ms = 0;
    std::string mode;
    std::string configured_mode;
    std::int64_t hop_delay_ms = 0;
    std::int64_t overdue_after_ms = 0;
    nlohmann::ordered_json timing;
    std::string format;
    nlohmann::ordered_json settings;
    std::optional<std::int64_t> time_ms;
    std::string data;
    std::uint64_t http_port = 0;
    std::string http_bind = "*";
    std::vector<LivingNode> living{};
    // A ring on one machine leaves these out.
    std::optional<std::uint64_t> folder_round{};
    std::optional<std::uint64_t> copies{};
    std::optional<std::uint64_t> copies_wanted{};
    std::optional<std::vector<std::uint64_t>> unreached{};

    nlohmann::ordered_json
        json{};  ///< what parse_status() was given, which may have fields that this version does not know

    [[nodiscard]] bool is_operational() const { return state == "operational"; }
    [[nodiscard]] bool is_replicated() const { return copies.has_value(); }
    [[nodiscard]] bool misses_nodes() const { return members.size() < nodes_expected; }
    [[nodiscard]] std::optional<std::string> settings_summary() const;
};

[[nodiscard]] nlohmann::ordered_json as_json(const ReportedStatus& status);
/// A field that is missing or has another type keeps its default, because another version may have written the report.
[[nodiscard]] ReportedStatus parse_status(nlohmann::ordered_json report);

}  // namespace anel
