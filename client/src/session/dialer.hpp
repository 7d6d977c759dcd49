// Decides which connections a client or reader opens, and when. It does not use sockets, clocks or threads.
//
// The algorithm is modeled on Happy Eyeballs (RFC 8305). Nodes are tried in turn. A slow attempt stays open while the
// next one starts, and the caller chooses the first link that responds. As a result, slow networks do not need longer
// timeouts, and an unresponsive node does not block the others.
//
// A node that has accepted the TCP connection is overloaded or frozen, and another connection would only add to its
// load. Its next turns therefore reuse that attempt. But if there is only one address, it may be a load balancer with
// healthy nodes behind it, so it also gets a new connection after 1, 2, 4, 8, ... turns.
//
// For example, node 0 is frozen and node 1 is far away. Links to nodes 0, 1 and 2 are opened at 0, 0.5 and 1 s. If node
// 1 is the first to respond, after 3 s, its link is chosen.
#pragma once

#include <functional>
#include <optional>
#include <random>
#include <string>
#include <vector>

#include "anel/timing.hpp"
#include "client/src/session/events.hpp"
#include "common/base/instant.hpp"

namespace anel::client {

class Dialer {
public:
    static constexpr std::size_t usual_links_max = 8;

    struct Attempt {
        LinkNumber link;
        std::string node;
        Instant opened_at;
        std::size_t turn;          ///< the index that the node had in nodes()
        std::size_t failed_turns;  ///< the value of failed_turns() when this attempt started
        std::string timeout_text;  ///< the error to report if the attempt times out at its current stage
        bool is_accepted = false;  ///< its TCP connection is established
    };

    /// @param nodes  must not be empty
    /// @param first  the index of the node to try first
    /// @param seed  the random seed for jitter
    /// @param links_max  at least 2; there is also never more than one link per node, plus one
    Dialer(std::vector<std::string> nodes, std::size_t first, Timing timing, std::uint64_t seed,
           std::size_t links_max = usual_links_max);

    /// Opens a link to the next node when it is due. Keep calling this while no link is chosen or the chosen link is
    /// unresponsive.
    void dial(Instant now, Actions& actions);
    /// Returns when dial() will open the next link.
    [[nodiscard]] Instant due() const { return due_; }
    /// Returns the current attempt if it has timed out, or null otherwise.
    [[nodiscard]] const Attempt* overdue(Instant now) { return now >= due_ ? find(current_) : nullptr; }

    /// Selects this link, and closes the previously chosen link and all newer attempts. Older attempts stay open, so
    /// that we can fall back to a slower node if the chosen node rejects the client.
    void choose(LinkNumber link, Actions& actions);
    /// Closes the remaining attempts once the chosen node has accepted the client.
    void close_others(Actions& actions);
    /// Closes a failed link. The next node is tried immediately on the first pass through the list, and with backoff
    /// after that.
    void failed(LinkNumber link, Instant now, Actions& actions);
    /// Closes all links. The next call to dial() immediately reconnects to the current node.
    void close_all(Actions& actions);
    /// Makes `node` the current node, adding it to the list if necessary.
    void turn_to(const std::string& node);
    /// Resets the backoff after the client has made progress.
    void reset_backoff();
    /// Tries `node` next, regardless of the list order.
    void try_next(std::string node) { next_ = std::move(node); }
    /// Whenever a turn times out, a node from `running` that has no open link comes next. So a new node is found quickly,
    /// however many of the known ones are frozen.
    void set_directory(std::function<std::vector<std::string>()> running) { running_ = std::move(running); }
    /// Replaces the list of nodes, but always keeps the current node.
    void set_nodes(std::vector<std::string> nodes);

    /// Returns the chosen link, or 0 if there is none.
    [[nodiscard]] LinkNumber link() const { return chosen_; }
    /// Returns the connection attempt for this link, or null if the link is not open.
    [[nodiscard]] Attempt* find(LinkNumber link);
    /// Returns the node that is being tried or has been chosen.
    [[nodiscard]] const std::string& node() const { return nodes_[turn_]; }
    [[nodiscard]] const std::vector<std::string>& nodes() const { return nodes_; }
    /// Returns the number of consecutive attempts that made no progress.
    [[nodiscard]] std::size_t failed_turns() const { return failed_turns_; }

private:
    void end_turn();
    [[nodiscard]] std::optional<std::string> running_node_without_link() const;
    [[nodiscard]] Attempt& attempt_for_turn(Instant now, Actions& actions);
    void make_room(Instant now, Actions& actions);
    [[nodiscard]] Duration length_of_turn();
    template <class Predicate>
    void close_if(Predicate is_unwanted, Actions& actions);

    std::vector<std::string> nodes_;  ///< in the order in which they are tried; may contain duplicates
    std::size_t turn_;                ///< index in `nodes_`
    Timing timing_;
    std::minstd_rand random_;
    std::size_t links_max_;
    std::vector<Attempt> attempts_;  ///< all open links, oldest first
    LinkNumber last_opened_ = 0;
    LinkNumber current_ = 0;  ///< the current attempt, or 0 between attempts
    LinkNumber chosen_ = 0;
    std::optional<std::string> next_;
    std::function<std::vector<std::string>()> running_;
    std::size_t failed_turns_ = 0;
    Instant due_{};
};

}  // namespace anel::client
