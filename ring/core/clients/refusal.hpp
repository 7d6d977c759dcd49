// The answer to any client request that a node does not carry out.
#pragma once

#include <chrono>
#include <string>

#include "common/protocol/client_protocol.hpp"

namespace anel {

/// Tells a client which of its requests is meant.
struct RequestId {
    enum class Kind { session, keyed_push, plain_text };

    Kind kind = Kind::session;
    std::string client_id{};
    std::uint64_t number = 0;  ///< the first client sequence of a push, KeyedPush::request, or else 0
    friend bool operator==(const RequestId&, const RequestId&) = default;

    [[nodiscard]] static RequestId session(std::string_view id, ClientSequence first = {}) {
        return {Kind::session, std::string{id}, first.value};
    }
    [[nodiscard]] static RequestId keyed_push(const KeyedPush& push) {
        return {Kind::keyed_push, std::string{push.client_id}, push.request};
    }
    [[nodiscard]] static RequestId plain_text() { return {Kind::plain_text}; }

    /// Identifies a frame that is refused because of its sender or the node's state, so that the client's other
    /// requests would be refused too. A keyed push is therefore not named by its number. The client id is empty if the
    /// request has none, or cannot be decoded.
    [[nodiscard]] static RequestId of_frame(BytesView frame) {
        if (is_plain_text(frame)) return plain_text();
        const auto request = decode_taken(frame);
        if (!request) return {};
        return std::visit(Overloaded{[](const PushRequest& push) { return session(push.client_id, push.first); },
                                     [](const StatusRequest&) { return RequestId{}; },
                                     [](const NodesRequest&) { return RequestId{}; },
                                     [](const auto& other) { return session(other.client_id); }},
                          *request);
    }
};

/// The client port encodes it in the form that suits the request (ring/transport/wire_form.hpp).
struct Refusal {
    RejectCode code = RejectCode::malformed;
    std::string text;
    RequestId request{};
    std::chrono::milliseconds retry_after{};  ///< tells a session how long to pause after `busy`
    friend bool operator==(const Refusal&, const Refusal&) = default;

    /// Returns a refusal of another request for the same reason.
    [[nodiscard]] Refusal of(RequestId other) const { return {code, text, std::move(other), retry_after}; }
};

}  // namespace anel
