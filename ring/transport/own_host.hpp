// The address by which the other nodes reach this one. A container that was taken off its network and put back may have
// another address. So this node looks its address up again for every link that it offers.
#pragma once

#include <memory>
#include <string>

#include "common/instant.hpp"
#include "ring/transport/mailbox.hpp"
#include "ring/transport/sockets.hpp"

namespace anel {

class OwnHost {
public:
    /// @param name     by which the others know this node; empty: use the address of its machine
    /// @param numeric  the address when this node bound its ports
    /// @param landmark  a numeric host: the machine's address is that of the route there; empty: its first one
    OwnHost(std::string name, std::string numeric, std::string landmark = {})
        : name_{std::move(name)}, numeric_{std::move(numeric)}, landmark_{std::move(landmark)} {}

    /// The last address that is known.
    [[nodiscard]] const std::string& numeric() const { return numeric_; }
    /// Begins to look the name up, on another thread, because that can take seconds. Never waits, so the link that is
    /// being offered still has the old address. If it does not work because of that, the next one has the new address.
    void look_up(Instant now);
    /// Takes the result of a look-up. Empty: no name server knows the name at the moment, and the last address is kept.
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
