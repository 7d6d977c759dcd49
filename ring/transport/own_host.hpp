// Tracks this node's advertised address. A container's address can change when it rejoins its network, so the address
// is resolved again for every new link.
#pragma once

#include <memory>
#include <string>

#include "common/instant.hpp"
#include "ring/transport/mailbox.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class OwnHost {
public:
    /// @param name  the advertised name, or empty to use the machine's address
    /// @param numeric  the address at the time when the ports were bound
    /// @param landmark  a numeric host. The local address on the route to this host is used, or the machine's first
    ///     address if this is empty
    OwnHost(std::string name, std::string numeric, std::string landmark = {})
        : name_{std::move(name)}, numeric_{std::move(numeric)}, landmark_{std::move(landmark)} {}

    /// The last known address.
    [[nodiscard]] const std::string& numeric() const { return numeric_; }
    /// Starts resolving the name in the background, since that can take seconds. The link currently being set up still
    /// uses the old address. If that link fails, the next one uses the new address.
    void look_up(Instant now);
    /// Applies the result of a lookup. An empty result means that the name did not resolve, and keeps the last address.
    void found(const std::string& numeric);

    void watch(PollSet& set) { set.add(answers_->descriptor(), ready_); }
    void receive();

private:
    std::string name_;
    std::string numeric_;
    std::string landmark_;
    // Shared with the threads, which may outlive this object: a look-up cannot be cancelled.
    std::shared_ptr<Mailbox<std::string>> answers_ = std::make_shared<Mailbox<std::string>>();
    bool under_way_ = false;
    std::optional<Instant> last_;
    bool ready_ = false;
};

}  // namespace anel
