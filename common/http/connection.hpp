// Manages an HTTP server's connections: reading requests, writing responses, and evicting connections at the limit.
#pragma once

#include <boost/asio/steady_timer.hpp>
#include <list>

#include "common/http/server.hpp"
#include "common/http/stream.hpp"

namespace anel::web {

class Connections {
public:
    Connections(asio::io_context& io, HttpOptions options, HttpRouter router);

    /// Whether add() may be called: there is room, or a connection that can be evicted.
    [[nodiscard]] bool can_add() const;
    void add(Socket socket, asio::ssl::context* tls);
    [[nodiscard]] std::size_t count() const { return waiting_.size() + handled_.size(); }

    /// Shortens the timeout, and closes each connection after its next response.
    void drain();
    [[nodiscard]] bool is_drained() const;

private:
    class Connection;
    using List = std::list<std::shared_ptr<Connection>>;

    void cut_one();
    void watch_deadlines();
    void admit_uploads();

    HttpOptions options_;
    HttpRouter router_;
    asio::steady_timer timer_;
    bool is_timer_set_ = false;
    asio::steady_timer upload_timer_;  ///< active while uploads are queued
    bool is_draining_ = false;
    List waiting_;                    ///< connections waiting for their peers, oldest first
    List handled_;                    ///< connections waiting for a handler's response
    std::size_t reserved_bytes_ = 0;  ///< the total for all uploads
};

}  // namespace anel::web
