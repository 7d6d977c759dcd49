// A hostile client. It sends truncated frames, trailing bytes, garbage that looks like msgpack, pushes without a hello,
// and hellos with the nodes' reserved client ids. None of this may affect other clients or reach the ledger.
#pragma once

#include <string>

#include "tests/simulation/mail.hpp"

namespace anel::simulation {

class Vandal {
public:
    Vandal(World& world, Mail& mail) : world_{world}, mail_{mail} {}
    void start() { tick(); }

private:
    void tick();
    [[nodiscard]] Bytes good_frame();
    [[nodiscard]] Bytes bad_frame();
    static void heard(const ClientReply& reply);

    World& world_;
    Mail& mail_;
};

}  // namespace anel::simulation
