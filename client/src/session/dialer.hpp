// Decides which connections a client or a reader opens, and when. Pure: no socket, clock or thread.
//
// The model is Happy Eyeballs (RFC 8305). The nodes take turns. An attempt that is slow loses its turn but stays open, and
// the caller chooses the first link that answers. So a slow network needs no longer timeout, and a silent node does not hold
// up the others.
//
// For example, node 0 is frozen and node 1 is far away. Links to nodes 0, 1 and 2 are opened at 0, 0.5 and 1 s. If node 1
// is the first to answer, after 3 s, its link is chosen.
#pragma once

#include <optional>
#include <random>
#include <string>
#include <vector>

#include "anel/timing.hpp"
#include "client/src/session/events.hpp"
#include "common/instant.hpp"

namespace anel::client {

class Dialer {
public:
    static constexpr std::size_t links_max = 8;

    struct Attempt {
        LinkNumber link;
        std::string node;
        Instant opened_at;
        std::size_t turn;          ///< the index that the node had in nodes()
        std::size_t failed_turns;  ///< before this one
        std::string timeout_text;  ///< the error to report if it gets no further
    };

    /// @param nodes  not empty   @param first  index of the node to try first   @param seed  for the jitter
    Dialer(std::vector<std::string> nodes, std::size_t first, Timing timing, std::uint64_t seed);

    /// Opens a link to the next node if that is due. Call it for as long as there is no chosen link, or that one is silent.
    void dial(Instant now, Actions& actions);
    /// When dial() will open the next link.
    [[nodiscard]] Instant due() const { return due_; }
    /// The attempt that would lose its turn if dial() were called now, or null.
    [[nodiscard]] const Attempt* overdue(Instant now) { return now >= due_ ? find(current_) : nullptr; }

    /// Makes this the link to use, and closes the previous one and all newer attempts. Older attempts continue, because
    /// this node may yet refuse the client, and then a distant one must get its chance.
    void choose(LinkNumber link, Actions& actions);
    /// The chosen node has accepted the client, so the other attempts are not needed.
    void close_others(Actions& actions);
    /// Closes a link that has failed. The next node is tried at once in the first lap, and after a pause from then on.
    void failed(LinkNumber link, Instant now, Actions& actions);
    /// Closes all links. The next dial() opens one to node() at once.
    void close_all(Actions& actions);
    /// Makes it this node's turn, and adds it to the list if need be.
    void turn_to(const std::string& node);
    /// The client has made progress, so the next failure begins a first lap.
    void reset_backoff();
    /// Gives the next turn to this node, out of order.
    void try_next(std::string node) { next_ = std::move(node); }
    /// Replaces the list of nodes. The node whose turn it is stays in it.
    void set_nodes(std::vector<std::string> nodes);

    /// The chosen link; 0 if there is none.
    [[nodiscard]] LinkNumber link() const { return chosen_; }
    /// Null if this link is not open.
    [[nodiscard]] Attempt* find(LinkNumber link);
    /// The node whose turn it is. After choose(), that is the node of the chosen link.
    [[nodiscard]] const std::string& node() const { return nodes_[turn_]; }
    [[nodiscard]] const std::vector<std::string>& nodes() const { return nodes_; }
    /// How many turns in a row have ended without progress.
    [[nodiscard]] std::size_t failed_turns() const { return failed_turns_; }

private:
    void end_turn();
    void make_room(Instant now, Actions& actions);
    [[nodiscard]] Duration length_of_turn();
    template <class Predicate>
    void close_if(Predicate is_unwanted, Actions& actions);

    std::vector<std::string> nodes_;  ///< in the order of their turns; a node may appear more than once
    std::size_t turn_;                ///< index in `nodes_`
    Timing timing_;
    std::minstd_rand random_;
    std::vector<Attempt> attempts_;  ///< all open links, oldest first
    LinkNumber last_opened_ = 0;
    LinkNumber current_ = 0;  ///< the link whose turn it is; 0 between two turns
    LinkNumber chosen_ = 0;
    std::optional<std::string> next_;
    std::size_t failed_turns_ = 0;
    Instant due_{};
};

}  // namespace anel::client
