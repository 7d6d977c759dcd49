#include "programs/shared/reported_status.hpp"

namespace anel {
namespace {

using Json = nlohmann::ordered_json;

Json json_of(const auto& value) { return value; }

template <class Value>
Json json_of(const std::optional<Value>& value) {
    return value ? Json(*value) : Json();
}

template <class Value>
bool read_field(const Json& object, const char* key, Value& into) try {
    const auto found = object.find(key);
    if (found == object.end() || found->is_null()) return false;
    into = found->template get<Value>();
    return true;
} catch (const Json::type_error&) {
    return false;
}

template <class Value>
void read_field(const Json& object, const char* key, std::optional<Value>& into) {
    if (Value value{}; read_field(object, key, value)) into = std::move(value);
}

}  // namespace

#define ANEL_WRITE(member) json[#member] = json_of(from.member);
#define ANEL_READ(member) read_field(json, #member, into.member);
/// Converts these members to and from the fields with the same names.
#define ANEL_FIELDS(Type, ...)                                                                          \
    static void to_json(Json& json, const Type& from) { NLOHMANN_JSON_PASTE(ANEL_WRITE, __VA_ARGS__); } \
    static void from_json(const Json& json, Type& into) { NLOHMANN_JSON_PASTE(ANEL_READ, __VA_ARGS__); }

ANEL_FIELDS(ReportedStatus::LivingNode, node, address, cluster_address, version, protocols)
ANEL_FIELDS(ReportedStatus::Reader, name, sequence, behind, backup)
ANEL_FIELDS(ReportedStatus, node, incarnation, version, commit, protocols, state, taking_pushes, refuses_because,
            warnings, epoch, coordinator, members, incarnations, ledger, nodes_expected, segment, round, sequence,
            durable_round, readers, backup_age_seconds, audit_age_seconds, upload_age_seconds, holder, parked,
            pending_messages, pending_bytes, sessions, idempotency_keys, idempotency_window_seconds, clients,
            connections, keys_needed, open_to_network, power_cut_risk, connections_max, memory_bytes, memory_bytes_max,
            uptime_ms, token_timeout_ms, mode, configured_mode, hop_delay_ms, overdue_after_ms, timing, format,
            settings, time_ms, data, http_port, http_bind, living, folder_round, copies, copies_wanted, unreached)

#undef ANEL_FIELDS
#undef ANEL_READ
#undef ANEL_WRITE

std::optional<std::string> ReportedStatus::settings_summary() const {
    std::optional<std::string> summary;
    read_field(settings, "summary", summary);
    return summary;
}

Json as_json(const ReportedStatus& status) {
    Json json = status;
    for (const auto* key : {"folder_round", "copies", "copies_wanted", "unreached"}) {
        if (json[key].is_null()) json.erase(key);
    }
    return json;
}

ReportedStatus parse_status(Json report) {
    auto status = report.get<ReportedStatus>();
    status.json = std::move(report);
    return status;
}

}  // namespace anel
