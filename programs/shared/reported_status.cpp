#include "programs/shared/reported_status.hpp"

namespace anel::command {
namespace {

template <class Value>
bool read_field(const nlohmann::json& object, const char* key, Value& into) {
    const auto found = object.find(key);
    if (found == object.end() || found->is_null()) return false;
    try {
        into = found->template get<Value>();
        return true;
    } catch (const nlohmann::json::type_error&) {
        return false;
    }
}

template <class Value>
void read_field(const nlohmann::json& object, const char* key, std::optional<Value>& into) {
    if (Value value{}; read_field(object, key, value)) into = std::move(value);
}

}  // namespace

/// Reads the field with the name of this member of `into`.
#define ANEL_READ(member) read_field(json, #member, into.member);

static void from_json(const nlohmann::json& json, ReportedStatus::LivingNode& into) {
    NLOHMANN_JSON_PASTE(ANEL_READ, node, address, cluster_address)
}

static void from_json(const nlohmann::json& json,
                      ReportedStatus::Reader& into){NLOHMANN_JSON_PASTE(ANEL_READ, name, sequence, behind, backup)}

ReportedStatus parse_status(nlohmann::json report) {
    ReportedStatus into;
    const auto& json = into.json = std::move(report);
    NLOHMANN_JSON_PASTE(ANEL_READ, node, incarnation, version, commit, data, time_ms, http_port, http_bind, state,
                        taking_pushes, refuses_because, warnings, open_to_network, power_cut_risk, epoch, members,
                        incarnations, nodes_expected, living, mode, configured_mode, holder, parked, pending_messages,
                        ledger, round, sequence, folder_round, readers, backup_age_seconds, upload_age_seconds,
                        idempotency_window_seconds)
    into.is_replicated = json.contains("copies");
    if (json.contains("settings")) read_field(json.at("settings"), "summary", into.settings_summary);
    return into;
}

#undef ANEL_READ

}  // namespace anel::command
