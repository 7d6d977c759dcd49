// Asks the feeds of nodes, one at a time. If a node does not answer, it goes to the next.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <vector>
#include <zmq.hpp>

#include "client/address.hpp"
#include "client/dealer.hpp"
#include "common/feed_protocol.hpp"

namespace anel::command {

class FeedLink {
public:
    /// @param addresses  one or more   @param ends  called now and then; true: stop waiting
    FeedLink(std::vector<Endpoint> addresses, std::optional<client::Key> key, std::function<bool()> ends)
        : addresses_{std::move(addresses)},
          ends_{std::move(ends)},
          has_key_{key.has_value()},
          dealer_{context_, std::move(key)} {}

    /// The answer of the present node, valid until the next call. None: this node was left, and trouble() says why.
    [[nodiscard]] std::optional<FeedAnswer> ask(const FeedRead& request);
    /// Goes to the next node. If all nodes were left in vain since stay(), there is a pause first.
    void leave(std::string why);
    /// The present node was useful.
    void stay() { left_ = 0; }

    [[nodiscard]] const std::string& trouble() const { return trouble_; }
    /// All nodes were left since one was useful.
    [[nodiscard]] bool tried_all() const { return left_ >= addresses_.size(); }

private:
    [[nodiscard]] bool open();
    /// Waits until there is an answer, the connection is gone, or the time is over. @return why there is no answer;
    /// empty: there is.
    [[nodiscard]] std::string wait();

    std::vector<Endpoint> addresses_;
    std::function<bool()> ends_;
    bool has_key_;
    std::size_t at_ = 0;
    std::size_t left_ = 0;  ///< how many nodes were left since one was useful
    std::string trouble_;
    zmq::context_t context_{1};
    client::Dealer dealer_;
    zmq::message_t answer_;
};

}  // namespace anel::command
