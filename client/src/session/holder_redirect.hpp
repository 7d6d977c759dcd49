// Whether a busy client goes to the node that its acks name as the holder, and by which address (docs/decisions/0041).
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

/// For example, a client at node 2 sends one message after the other, and each ack names node 0. After 100 ms node 0 is
/// its target(). With its next message it goes there: begin_move(), and arrived() when it is welcomed. If it is not,
/// abort_move() says where it came from.
class HolderRedirect {
public:
    /// A client redirects when it has been busy for this long, and this many acks have named the same holder.
    static constexpr Duration busy_min = std::chrono::milliseconds{100};
    static constexpr std::size_t same_holder_acks_min = 16;
    /// A client that has no message for longer than this is not busy.
    static constexpr Duration idle_gap_max = std::chrono::milliseconds{10};
    /// The time between two moves doubles, from the first of these to the second.
    static constexpr Duration backoff_min = std::chrono::milliseconds{200};
    static constexpr Duration backoff_max = std::chrono::minutes{1};

    /// @param named  the addresses that the user gave
    explicit HolderRedirect(std::vector<std::string> named) : named_{std::move(named)} {}

    /// The living nodes, at the addresses that they know.
    void set_living_nodes(const std::vector<std::string>& living);
    /// The load so far does not count any more.
    void start_over();
    /// The client has messages without an outcome.
    void on_busy(Instant now);
    /// The client has the outcome of all its messages.
    void on_idle(Instant now) { paused_at_ = now; }
    /// An ack has come from the node at `present`. @param holder  as in the ack; empty: it names none
    void acked(const std::string& holder, const std::string& present, Instant now);

    /// Where to go once nothing is in flight: one of the named or living addresses. None: the client stays.
    [[nodiscard]] const std::optional<std::string>& target() const { return target_; }
    /// The client goes to the target now.
    void begin_move(const std::string& present, Instant now);
    void arrived() { came_from_.reset(); }
    /// The link to `failed` is given up. @return the node that the client has just left for it; none: that was no move.
    [[nodiscard]] std::optional<std::string> abort_move(const std::string& failed);

private:
    [[nodiscard]] std::optional<std::string> address_of(const std::string& holder) const;

    std::vector<std::string> named_;
    std::vector<std::string> living_;
    std::set<std::string> unreachable_;  ///< moves there have failed since `living_` last changed
    std::optional<Instant> busy_since_;
    std::optional<Instant> paused_at_;
    std::string holder_;     ///< the last one that was named
    std::size_t hints_ = 0;  ///< how many acks have named it
    std::optional<std::string> target_;
    std::optional<std::string> came_from_;
    Duration backoff_{};  ///< after the last move
    Instant backs_off_until_{};
};

}  // namespace anel::client
