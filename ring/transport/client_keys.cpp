#include "ring/transport/client_keys.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>

namespace anel {
namespace {

/// Builds a rejection with the request's client id and first sequence. These fields stay empty if the request has no
/// client id or could not be decoded.
Reject addressed_to_sender(const std::optional<ClientRequest>& request) {
    if (!request) return {};
    return std::visit(
        Overloaded{
            [](const HelloRequest& hello) { return Reject{hello.client_id, {}, {}, {}}; },
            [](const PushRequest& push) { return Reject{std::string{push.client_id}, push.first, {}, {}}; },
            [](const KeyedPush& push) { return Reject{std::string{push.client_id}, {}, {}, {}}; },
            [](const ByeRequest& bye) { return Reject{bye.client_id, {}, {}, {}}; },
            [](const StatusRequest&) { return Reject{}; },
            [](const NodesRequest&) { return Reject{}; },
        },
        *request);
}

std::optional<ClientReply> refusal_unless_status(BytesView request, RejectCode code, const char* why) {
    if (is_plain_text(request)) return TextError{code, why};
    const auto read = decode_taken(request);
    if (read && std::holds_alternative<StatusRequest>(*read)) return std::nullopt;
    auto reject = addressed_to_sender(read);
    reject.code = code;
    reject.text = why;
    return reject;
}

}  // namespace

const KnownClient* ClientKeys::at_client_port(const std::string& key) const {
    static const KnownClient asks_for_status{".anel/status.key", {.ids = {}, .push = false, .read = false}};
    if (status_keys.contains(key)) return &asks_for_status;
    const auto client = clients.find(key);
    return client != clients.end() && client->second.rights.push ? &client->second : nullptr;
}

const KnownClient* ClientKeys::at_feed(const std::string& key) const {
    const auto client = clients.find(key);
    return client != clients.end() && client->second.rights.read ? &client->second : nullptr;
}

std::optional<ClientReply> refusal_of_name(const KnownClient& client, BytesView request) {
    if (!client.rights.push)
        return refusal_unless_status(request, RejectCode::wrong_name, "this key is only allowed to query the status");
    if (is_plain_text(request)) return std::nullopt;
    auto reject = addressed_to_sender(decode_taken(request));
    if (reject.client_id.empty() || client.rights.may_use(reject.client_id)) return std::nullopt;
    reject.code = RejectCode::wrong_name;
    reject.text = fmt::format("the key of {} is limited to these client ids: {}", client.name,
                              fmt::join(client.rights.ids, ", "));
    return reject;
}

std::optional<ClientReply> refusal_while_stale(BytesView request) {
    return refusal_unless_status(request, RejectCode::ledger_away, keys_are_stale);
}

}  // namespace anel
