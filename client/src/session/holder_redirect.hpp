// Decides when a client reconnects to the token holder reported in its acks, and which address it uses
// (docs/internals/decisions/0041).
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/base/instant.hpp"

namespace anel::client {

/// Tracks which node the acks report as the token holder. For example, a client at node 2 gets eight acks that report
/// node 0 as the holder, so node 0 becomes its target(). Before its next message, the client calls begin_move() and
/// connects there. It then calls arrived(), or abort_move() if that fails.
class HolderRedirect {
public:
    /// A client redirects after this many acks report the same holder, regardless of the time between them.
    static constexpr std::size_t same_holder_acks_min = 8;
    /// The minimum time between redirects starts at `backoff_min`, and doubles up to `backoff_max`.
    static constexpr Duration backoff_min = std::chrono::milliseconds{200};
    static constexpr Duration backoff_max = std::chrono::minutes{1};

    /// @param named  the addresses that the user configured
    explicit HolderRedirect(std::vector<std::string> named) : named_{std::move(named)} {}

    /// Sets the addresses that the live nodes advertise.
    void set_living_nodes(const std::vector<std::string>& living);
    /// Forgets the acks counted so far.
    void start_over();
    /// Counts an ack from the current node, whose address is `present`.
    /// @param holder  the holder's address as reported in the ack, or an empty string
    void acked(const std::string& holder, const std::string& present, Instant now);

    /// Returns the address to reconnect to once no messages are in flight, or nullopt to stay.
    [[nodiscard]] const std::optional<std::string>& target() const { return target_; }
    /// Records that the client is switching from its current node, `present`, to target().
    void begin_move(const std::string& present, Instant now);
    void arrived() { came_from_.reset(); }
    /// Records a failed connection to the given address. If a redirect was in progress, returns the previous node's
    /// address, so that the client can reconnect to it.
    [[nodiscard]] std::optional<std::string> abort_move(const std::string& failed);

private:
    [[nodiscard]] std::optional<std::string> address_of(const std::string& holder) const;

    std::vector<std::string> named_;
    std::vector<std::string> living_;
    std::set<std::string> unreachable_;  ///< addresses to which a redirect has failed since `living_` last changed
    std::string holder_;                 ///< the most recently reported holder
    std::size_t hints_ = 0;              ///< the number of acks that reported `holder_`
    std::optional<std::string> target_;
    std::optional<std::string> came_from_;
    Duration backoff_{};  ///< the minimum delay between the last redirect and the next
    Instant backs_off_until_{};
};

}  // namespace anel::client
