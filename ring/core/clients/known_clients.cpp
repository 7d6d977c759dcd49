#include "ring/core/clients/known_clients.hpp"

#include "common/base/assert.hpp"

namespace anel {

NodeClient* KnownClients::find(std::string_view client_id, Instance instance) {
    const auto found = by_name_.find({client_id, instance});
    return found == by_name_.end() ? nullptr : &*found->second;
}

/// Returns null if the table is full and no client can be evicted.
NodeClient* KnownClients::find_or_make(const HelloRequest& hello) {
    if (auto* known = find(hello.client_id, hello.instance)) {
        heard(*known);
        return known;
    }
    if (clients_.size() >= clients_max_) {
        // Evict the least recently used client that has nothing pending. Most clients qualify, so a short scan is
        // enough.
        auto idlest = clients_.begin();
        for (int checked = 0; checked < 64 && idlest != clients_.end() && idlest->references > 0; ++checked) ++idlest;
        if (idlest == clients_.end() || idlest->references > 0) return nullptr;
        by_name_.erase({idlest->client_id, idlest->instance});
        leave_share(*idlest);
        clients_.erase(idlest);
    }
    auto& client = clients_.emplace_back();
    client.client_id = hello.client_id;
    client.instance = hello.instance;
    client.self = std::prev(clients_.end());
    by_name_.emplace(Name{client.client_id, client.instance}, client.self);
    return &client;
}

/// Sets the sender that the client's requests are charged to. Does nothing while the client has queued requests,
/// because fair queuing could then reorder them.
void KnownClients::set_sender(NodeClient& client, const Sender& sender) {
    if (client.pending_bytes > 0 || (client.share && client.share->sender == sender)) return;
    leave_share(client);
    client.share = &shares_.try_emplace(sender, SenderShare{sender}).first->second;
    ++client.share->clients;
}

void KnownClients::leave_share(NodeClient& client) {
    auto* share = std::exchange(client.share, nullptr);
    if (share && --share->clients == 0) erase_if_unused(*share);
}

SenderShare& KnownClients::add_keyed_request(const Sender& sender) {
    auto& share = shares_.try_emplace(sender, SenderShare{sender}).first->second;
    ++share.keyed_requests;
    ++keyed_requests_;
    return share;
}

void KnownClients::remove_keyed_request(SenderShare& share) {
    --share.keyed_requests;
    --keyed_requests_;
    erase_if_unused(share);
}

void KnownClients::erase_if_unused(const SenderShare& share) {
    if (share.clients == 0 && share.keyed_requests == 0) shares_.erase(shares_.find(share.sender));
}

void KnownClients::check_invariants() const {
    // Every client is in the name index.
    ANEL_ASSERT(clients_.size() == by_name_.size());
    // Every SenderShare belongs to at least one client or keyed request.
    ANEL_ASSERT(shares_.size() <= clients_.size() + keyed_requests_);
}

}  // namespace anel
