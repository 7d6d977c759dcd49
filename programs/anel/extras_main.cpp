// `anel-extras`: the commands that need an optional feature. `anel` executes it with the same arguments.
#include "client/tools/gateway/command.hpp"
#include "client/tools/send/command.hpp"
#include "common/cli/console.hpp"
#include "common/os/optional_program.hpp"
#include "features/backup/commands/commands.hpp"
#include "features/command_support/chosen_ring.hpp"
#include "features/erasure/commands/command.hpp"
#include "features/monitoring/commands/doctor/command.hpp"
#include "features/reading/commands/export/command.hpp"
#include "features/repair/commands/verify.hpp"
#include "features/replication/commands/check_ledger.hpp"
#include "features/signing/commands/commands.hpp"
#include "programs/anel/command_line.hpp"
#include "ring/core/version.hpp"

int main(int argc, char** argv) {
    using namespace anel::command;
    const auto accepted = anel::accept_caller("anel", "anel-extras", anel::version_text());
    if (!accepted) return fail(argc > 1 ? argv[1] : "", accepted.error());
    const auto run_export = [](const ExportFlags& flags) {
        if (!flags.heads) return export_rows(flags);
        return flags.csv || flags.filter.is_given() ? export_report(flags) : export_excerpt(flags);
    };
    std::vector<Command> commands{gateway_command(find_nodes, find_folder, run_gateway),
                                  send_command(find_nodes, find_folder, send_resuming),
                                  backup_command(run_backup),
                                  restore_command(run_restore),
                                  migrate_command(run_migrate),
                                  sign_command(run_sign),
                                  prove_command(run_prove),
                                  verify_command(verify_signed),
                                  export_command(run_export),
                                  erase_command(run_erase),
                                  doctor_command(doctor::check_ledger)};
    for (auto& command : commands) command.group = "Optional";
    return run_command_line(commands, argc, argv);
}
