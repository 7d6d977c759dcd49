// Finds out this machine's address.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "common/base/instant.hpp"
#include "ring/transport/mailbox.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

// Tracks this node's advertised address. A container's address can change when it rejoins its network, so the address
// is resolved again for every new link.

class OwnHost {
public:
    /// @param name  the advertised name, or empty to use the machine's address
    /// @param numeric  the address at the time when the ports were bound
    /// @param landmark  the IP address of another host. If `name` is empty, we advertise the local address that is used
    ///     to reach this host. If both are empty, we advertise the machine's first address
    OwnHost(std::string name, std::string numeric, std::string landmark = {})
        : name_{std::move(name)}, numeric_{std::move(numeric)}, landmark_{std::move(landmark)} {}

    /// The last known address.
    [[nodiscard]] const std::string& numeric() const { return numeric_; }
    /// Starts resolving the name in the background, since that can take seconds. The link currently being set up still
    /// uses the old address. If that link fails, the next one uses the new address.
    void look_up(Instant now);
    /// Applies the result of a lookup. If the lookup failed, `numeric` is empty and the previous address is kept.
    void found(const std::string& numeric);

    void watch(PollSet& set) { set.add(answers_->descriptor(), ready_); }
    void receive();

private:
    std::string name_;
    std::string numeric_;
    std::string landmark_;
    // A DNS lookup cannot be cancelled, so its thread may outlive this object and must share ownership of the mailbox.
    std::shared_ptr<Mailbox<std::string>> answers_ = std::make_shared<Mailbox<std::string>>();
    bool in_flight_ = false;
    std::optional<Instant> last_;
    bool ready_ = false;
};

// Queries the kernel's routing table without sending any packets.

/// Returns the local source address for packets to this host, or nullopt if there is no route.
[[nodiscard]] std::optional<std::string> address_towards(const std::string& numeric_host);
[[nodiscard]] bool is_of_this_machine(const std::string& numeric_host);

}  // namespace anel
