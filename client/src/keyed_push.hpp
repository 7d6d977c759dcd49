// Keyed pushes of several messages, for `anel send` and the gateway. Users of the library call Client::send().
#pragma once

#include "anel/client.hpp"
#include "common/protocol/client_protocol.hpp"

namespace anel::client {

/// Sends messages that are stored together, and only once for their key. Never blocks. Options::on_settled reports the
/// outcome under one ordinal (see Session::add_keyed); it is Refused with `idempotency_conflict` if the key has another fingerprint.
/// @param payloads  at least one
/// @return the ordinal, or `too_large`, `would_block`, or the error that stopped the client
std::expected<Ordinal, Refused> post_keyed(Client& client, const IdempotencyKey& key,
                                           std::span<const std::string_view> payloads, Timestamp timestamp);
/// Whether a keyed push was stored before the client's session began, so that this one was a repeat.
[[nodiscard]] bool precedes_session(Client& client, const Durable& stored);

}  // namespace anel::client
