// Decides when a client moves to the token holder that its acks name, and which address it uses (docs/decisions/0041).
#pragma once

#include <chrono>
#include <cstddef>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "common/instant.hpp"

namespace anel::client {

/// For example, a client at node 2 gets eight acks that name node 0, so node 0 becomes its target(). Before its next
/// message, the client calls begin_move() and connects there. It then calls arrived(), or abort_move() if that fails.
class HolderRedirect {
public:
    /// A client redirects after this many acks have named the same holder, however far apart they are.
    static constexpr std::size_t same_holder_acks_min = 8;
    /// The minimum time between two moves starts at `backoff_min`, and doubles up to `backoff_max`.
    static constexpr Duration backoff_min = std::chrono::milliseconds{200};
    static constexpr Duration backoff_max = std::chrono::minutes{1};

    /// @param named  the addresses that the user configured
    explicit HolderRedirect(std::vector<std::string> named) : named_{std::move(named)} {}

    /// Sets the addresses that the live nodes advertise.
    void set_living_nodes(const std::vector<std::string>& living);
    /// Forgets the acks counted so far.
    void start_over();
    /// Counts an ack from the node at `present`. @param holder  the ack's field, which may be empty
    void acked(const std::string& holder, const std::string& present, Instant now);

    /// The address to move to once nothing is in flight, if any.
    [[nodiscard]] const std::optional<std::string>& target() const { return target_; }
    /// Records that the client is leaving `present` for the target.
    void begin_move(const std::string& present, Instant now);
    void arrived() { came_from_.reset(); }
    /// Records that the link to `failed` broke. @return the node to return to, if the client was moving.
    [[nodiscard]] std::optional<std::string> abort_move(const std::string& failed);

private:
    [[nodiscard]] std::optional<std::string> address_of(const std::string& holder) const;

    std::vector<std::string> named_;
    std::vector<std::string> living_;
    std::set<std::string> unreachable_;  ///< moves there have failed since `living_` last changed
    std::string holder_;                 ///< the most recently named holder
    std::size_t hints_ = 0;              ///< how many acks have named it
    std::optional<std::string> target_;
    std::optional<std::string> came_from_;
    Duration backoff_{};  ///< after the last move
    Instant backs_off_until_{};
};

}  // namespace anel::client
