// `aneld`: a node of a ring.
#include <print>

#include "common/os/log.hpp"
#include "programs/aneld/folder_backend.hpp"
#include "programs/aneld/run_node.hpp"
#include "programs/shared/settings/command_line.hpp"

int main(int argc, char** argv) {
    using namespace anel;
    const auto asked = read_command_line({argv + 1, argv + argc});
    if (!asked) return report_exit(exit_status_of(asked.error()));
    if (!asked->print.empty()) {
        std::print("{}", asked->print);
        return 0;
    }
    const auto& settings = asked->settings;
    return report_exit(settings.ledger.empty() ? run_node(settings, make_folder_backend)
                                               : run_replicated_node(settings));
}
