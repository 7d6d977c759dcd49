// `aneld-nats`: a node that can also keep its ledger on NATS. `aneld` executes it if ANEL_LEDGER is set.
#include "common/os/log.hpp"
#include "common/os/optional_program.hpp"
#include "programs/aneld/backend/folder_backend.hpp"
#include "programs/aneld/nats/replicated_backend.hpp"
#include "programs/aneld/run_node.hpp"
#include "ring/core/version.hpp"

int main(int argc, char** argv) {
    using namespace anel;
    const auto accepted = accept_caller("aneld", "aneld-nats", version_text());
    if (!accepted) return report_exit(exit_status_of(accepted.error()));
    return run_with_settings(argc, argv, [](const Settings& settings) {
        return run_node(settings, settings.ledger.empty() ? make_folder_backend : make_replicated_backend);
    });
}
