// Takes the place of nats_engine.cpp in a program that was built without libnats.
#include "ring/replicated/nats/nats.hpp"

namespace anel {

Result<Engine> open_nats(const EngineAddress&, const std::optional<LogStart>&, OutputFormat) {
    return wrong_ledger("this program was built without NATS; build it where libnats-dev is installed");
}

}  // namespace anel
