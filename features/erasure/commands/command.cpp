#include "features/erasure/commands/command.hpp"

#include <memory>

namespace anel::command {

Command erase_command(const Run<EraseFlags>& run) {
    auto flags = std::make_shared<EraseFlags>();
    Command command{"erase", "Erase messages permanently, and keep all others provable",
                    [flags, run] { return run(*flags); }};
    command.add("folder", &flags->folder, "The data folder, whose ring must be running", "FOLDER").required = true;
    command.add("--sequence", &flags->sequences, "Select these messages; repeatable, or separated by commas", "N|N..M");
    command.add("--since", &flags->since, "Select messages from this date or time on; it must not be relative", "TIME");
    command.add("--until", &flags->until, "Select messages up to this date or time; it must not be relative", "TIME");
    add_filter_options(command, flags->filter);
    command.add("--reason", &flags->reason, "Why they are erased. It stays in the log, so leave the secret out", "TEXT")
        .required = true;
    command.add("--also", &flags->backups,
                "Erase the selection in this backup too, which may update it first; repeatable", "BACKUP");
    command.add("--yes", &flags->yes, "Confirm the erasure; without it, nothing is changed");
    add_nodes_option(command, flags->nodes);
    add_key_option(command, flags->key_file);
    add_timeout_option(command, flags->timeout_s, "Give up after waiting this long for the ring or for a backup");
    command.hints = {
        {"-n --count --from --cursor --offset", "--sequence or a filter, which select the same in every run"},
        {"--dry-run", "the command without --yes"}};
    command.synonyms = {"delete", "redact", "forget"};
    command.footer =
        "Replaces the lines with blanks and their hash, stores a record of the erasure, and rotates output.txt. If "
        "the\n"
        "ring requires keys, --key must be allowed to push. If it is interrupted, run it again.\n"
        "Exit codes: 0 the text is in no file of the folder or its incremental backups, 1 --yes is missing, the "
        "erasure\n"
        "is unfinished, or the copies that it names still have the text, 2 usage error, or a ledger that cannot "
        "erase.\n\n"
        "Examples:\n"
        "  anel erase shared_data --sequence 7594 --reason 'password, ticket 812'\n"
        "  anel erase /var/lib/anel --where customer=c00007 --reason 'request 55' --also /var/backups/anel --yes";
    return command;
}

}  // namespace anel::command
