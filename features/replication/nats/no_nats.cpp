// Stubs for builds without libnats.
#include "features/replication/nats/nats.hpp"

namespace anel {
namespace {

constexpr auto built_without =
    "this program was built without NATS; build it where libnats-dev and libssl-dev are installed";

}  // namespace

Result<ServersFound> check_servers(const EngineAddress&) { return wrong_ledger(built_without); }

Result<Engine> open_engine(const EngineAddress&, const std::optional<LogStart>&, OutputFormat) {
    return wrong_ledger(built_without);
}

}  // namespace anel
