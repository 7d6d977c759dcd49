#include "ring/services/replicated/engine.hpp"

#include "common/assert.hpp"
#include "ring/services/replicated/nats/nats.hpp"

namespace anel {

bool has_engine(const EngineAddress& address) { return address.scheme == "nats" || address.scheme == "tls"; }

Result<ServersFound> check_servers(const EngineAddress& address) {
    ANEL_ASSERT(has_engine(address));
    return check_nats_servers(address);
}

Result<Engine> open_engine(const EngineAddress& address, const std::optional<LogStart>& new_log, OutputFormat format) {
    ANEL_ASSERT(has_engine(address));
    return open_nats(address, new_log, format);
}

}  // namespace anel
