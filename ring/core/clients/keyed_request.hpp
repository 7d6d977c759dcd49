// The state of one request that has a key instead of a session.
#pragma once

#include "ring/core/clients/known_clients.hpp"

namespace anel {

/// It counts toward its sender's share for as long as it exists. The queue holds it until its bid has returned, and
/// KeyedRequests holds it until its round is durable; either can come first.
class KeyedRequest {
public:
    KeyedRequest(KnownClients& known, const ClientArrived& arrived, RequestId request_id)
        : share{known.add_keyed_request(arrived.sender)},
          connection{arrived.connection},
          id{std::move(request_id)},
          known_{known} {}
    KeyedRequest(const KeyedRequest&) = delete;
    KeyedRequest& operator=(const KeyedRequest&) = delete;
    ~KeyedRequest() { known_.remove_keyed_request(share); }

    [[nodiscard]] bool is_plain_text() const { return id.kind == RequestId::Kind::plain_text; }

    SenderShare& share;
    Connection connection;
    RequestId id;
    KeyDigest digest;
    std::size_t messages = 0;
    std::uint64_t clock_steps = 0;  ///< how often this node's clock had stepped back when the request arrived
    bool is_batched = false;        ///< it came in a KeyedBatch
    bool is_settled = false;        ///< its reply has been sent, or is waiting for a poll or a sync

private:
    KnownClients& known_;
};

}  // namespace anel
