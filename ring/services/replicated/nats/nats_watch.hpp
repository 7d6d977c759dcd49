// Polls the servers every few seconds while a node runs: one may come back with other settings, copies may move to
// other servers, and the stream may be removed.
#pragma once

#include <memory>
#include <thread>

#include "ring/services/replicated/nats/nats_check.hpp"

namespace anel {

/// What it finds goes to the warnings of the connection.
class NatsWatch {
public:
    NatsWatch(std::shared_ptr<NatsConnection> connection, EngineAddress address);

private:
    void run(const std::stop_token& stop);
    void refresh();

    std::shared_ptr<NatsConnection> connection_;
    EngineAddress address_;
    NatsPages pages_;
    bool all_said_ = true;  ///< at the last poll
    std::jthread thread_;   ///< last: starts after all other members are constructed, and ends first
};

}  // namespace anel
