// Translates a node's replies into those of the client protocol (docs/reference/protocol.md, part 1).
#pragma once

#include "ring/core/io.hpp"

namespace anel {

[[nodiscard]] inline ClientReply wire_form(const Refusal& refusal) {
    const auto& [code, text, request, retry_after] = refusal;
    if (request.kind == RequestId::Kind::plain_text) return TextError{code, text};
    if (request.kind == RequestId::Kind::keyed_push) return KeyedReject{request.client_id, request.number, code, text};
    const ClientSequence first{request.number};
    if (code == RejectCode::busy)
        return Busy{request.client_id, first, static_cast<std::uint64_t>(retry_after.count())};
    return Reject{request.client_id, first, code, text};
}

[[nodiscard]] inline ClientReply wire_form(const Reply& reply) {
    return std::visit(Overloaded{[](const Refusal& refusal) { return wire_form(refusal); },
                                 [](const auto& other) { return ClientReply{other}; }},
                      reply);
}

}  // namespace anel
