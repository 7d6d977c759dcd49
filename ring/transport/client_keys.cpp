#include "ring/transport/client_keys.hpp"

#include <format>

#include "common/text/concat.hpp"

namespace anel {
namespace {

std::optional<Refusal> refusal_unless_status(BytesView request, RejectCode code, const char* why) {
    const auto read = decode_taken(request);
    if (read && std::holds_alternative<StatusRequest>(*read)) return std::nullopt;
    return Refusal{code, why, RequestId::of_frame(request)};
}

bool is_part_of_rotation_or_erasure(BytesView request) {
    const auto read = decode_taken(request);
    if (const auto* push = read ? std::get_if<PushRequest>(&*read) : nullptr) {
        const auto message = MessageReader{*push}.try_next();
        return push->client_id.starts_with(erase_prefix) && push->count == 1 && message &&
               message->payload.starts_with(erasure_record_prefix);
    }
    return read && (std::holds_alternative<NodesRequest>(*read) || std::holds_alternative<HelloRequest>(*read) ||
                    std::holds_alternative<ByeRequest>(*read));
}

}  // namespace

const KnownClient* ClientKeys::at_client_port(const std::string& key) const {
    static const KnownClient asks_for_status{".anel/status.key", {.ids = {}, .push = false, .read = false}};
    if (status_keys.contains(key)) return &asks_for_status;
    const auto client = clients.find(key);
    if (client != clients.end()) return client->second.rights.push ? &client->second : nullptr;
    static const KnownClient rotates{
        "anel rotate",
        {.ids = {std::format("{}*", rotate_prefix), std::format("{}*", erase_prefix)}, .read = false},
        true};
    return needed && may_rotate && may_rotate(key) ? &rotates : nullptr;
}

const KnownClient* ClientKeys::at_feed(const std::string& key) const {
    const auto client = clients.find(key);
    return client != clients.end() && client->second.rights.read ? &client->second : nullptr;
}

std::optional<Refusal> refusal_of_name(const KnownClient& client, BytesView request) {
    if (!client.rights.push)
        return refusal_unless_status(request, RejectCode::wrong_name, "this key is only allowed to query the status");
    auto id = RequestId::of_frame(request);
    if (client.only_rotates && !is_part_of_rotation_or_erasure(request))
        return Refusal{RejectCode::wrong_name, "this key is only allowed to rotate the output and to record erasures",
                       std::move(id)};
    if (id.client_id.empty() || client.rights.may_use(id.client_id)) return std::nullopt;
    return Refusal{
        RejectCode::wrong_name,
        std::format("the key of {} is limited to these client ids: {}", client.name, join(client.rights.ids, ", ")),
        std::move(id)};
}

std::optional<Refusal> refusal_while_stale(BytesView request) {
    return refusal_unless_status(request, RejectCode::ledger_away, keys_are_stale);
}

}  // namespace anel
