// Polls the servers every few seconds while a node runs. A server may restart with different settings, replicas may
// move, or the stream may be deleted.
#pragma once

#include <memory>
#include <thread>

#include "ring/services/replicated/nats/nats_check.hpp"

namespace anel {

/// Reports problems through the connection's warnings.
class NatsWatch {
public:
    NatsWatch(std::shared_ptr<NatsConnection> connection, EngineAddress address);

private:
    void run(const std::stop_token& stop);
    void refresh();

    std::shared_ptr<NatsConnection> connection_;
    EngineAddress address_;
    NatsPages pages_;
    bool all_said_ = true;  ///< whether all servers reported their settings in the last poll
    std::jthread thread_;   ///< declared last because it uses the other members
};

}  // namespace anel
