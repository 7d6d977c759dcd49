// A hostile client. It sends truncated frames, trailing bytes, garbage that looks like msgpack, pushes without a hello,
// and hellos with the nodes' reserved client ids. None of this may affect other clients or reach the ledger.
#pragma once

#include <string>

#include "tests/simulation/client_network.hpp"

namespace anel::simulation {

class HostileClient {
public:
    HostileClient(World& world, ClientNetwork& client_network) : world_{world}, client_network_{client_network} {}
    void start() { tick(); }

private:
    void tick();
    [[nodiscard]] Bytes good_frame();
    [[nodiscard]] Bytes bad_frame();
    static void heard(const ClientReply& reply);

    World& world_;
    ClientNetwork& client_network_;
};

}  // namespace anel::simulation
