// Takes the place of nats/ in a build without NATS.
#include "programs/aneld/run_node.hpp"
#include "store/replication/engine_address.hpp"

namespace anel {

ExitStatus run_replicated_node(const Settings& /*settings*/) {
    auto error = built_without_nats();
    error.cause.insert(0, "ledger (ANEL_LEDGER): ");
    return exit_status_of(error);
}

}  // namespace anel
