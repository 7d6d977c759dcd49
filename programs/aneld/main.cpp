// `aneld`: a node of a ring on one machine. It leaves a ring on several machines to `aneld-nats`.
#include "common/os/optional_program.hpp"
#include "programs/aneld/backend/folder_backend.hpp"
#include "programs/aneld/run_node.hpp"
#include "ring/core/version.hpp"

int main(int argc, char** argv) {
    using namespace anel;
    return run_with_settings(argc, argv, [argv](const Settings& settings) {
        if (settings.ledger.empty()) return run_node(settings, make_folder_backend);
        auto error = exec_optional_program("aneld-nats", version_text(), argv);
        error.cause.insert(0, "ledger (ANEL_LEDGER): ");
        return exit_status_of(error);
    });
}
