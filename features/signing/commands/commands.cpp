#include "features/signing/commands/commands.hpp"

#include <memory>

#include "features/reading/commands/chosen_source.hpp"

namespace anel::command {

Command sign_command(const Run<SignFlags>& run) {
    auto flags = std::make_shared<SignFlags>();
    Command command{"sign", "Tail the output and sign it, to make tampering detectable",
                    [flags, run] { return run(*flags); }};
    add_where_option(command, flags->where);
    command.add("--signing-key", &flags->signing_key, "The secret key", "FILE").required = true;
    command.add("--heads", &flags->heads, "Folder for the signed heads, created if missing", "DIR");
    command.add("--first", &flags->first, "Start a new tree at this sequence (default: the oldest message)", "N");
    command
        .add("--interval-ms", in_milliseconds(&flags->interval_ms, 0), "Maximum delay before a message is signed", "MS")
        .show_default = true;
    command.add("--reader", &flags->reader, "Reader name, so that retention waits for the signer", "NAME")
        .show_default = true;
    command.add("--unnamed", &flags->unnamed, "Do not register a reader, for example on a read-only folder")
        .excludes = {"--reader"};
    command.add("--until-end", &flags->until_end, "Stop after signing up to the current end of the output");
    command
        .add("--new-key", &flags->new_key,
             "Generate a key with this name and exit; writes the --signing-key file and its .pub file", "NAME")
        .excludes = {"where", "--heads", "--first", "--until-end"};
    command.add("--json", &flags->json, "Print the new key or the final summary as JSON");
    add_key_option(command, flags->key_file);
    command.footer =
        "Run it on a separate machine, or as a separate user. It is safe to kill, and resumes from its newest head.\n"
        "Use anel verify to check a folder against the heads, and anel prove to prove a single message.\n"
        "Exit codes: 0 success, or stopped while waiting for messages, 1 messages were deleted or damaged, signed\n"
        "messages are missing from the ledger, a file cannot be written, or signing was interrupted, 2 usage\n"
        "error or no ledger, 4 no feed responded (only with --until-end).\n\n"
        "Examples:\n"
        "  anel sign --new-key example.com/orders --signing-key signing.key\n"
        "  anel sign 127.0.0.1:7001..7003 --signing-key signing.key --heads heads";
    return command;
}

Command prove_command(const Run<ProveFlags>& run) {
    auto flags = std::make_shared<ProveFlags>();
    Command command{"prove", "Print an inclusion proof for a message, or a consistency proof for two heads",
                    [flags, run] { return run(*flags); }};
    command.add("sequence", &flags->sequence, "The message's sequence; omit it with --from", "N");
    add_where_option(command, flags->where);
    command.add("--heads", &flags->heads, "The folder that anel sign writes, or a copy of it", "DIR").required = true;
    command.add("--from", &flags->from, "Prove that the newest head extends this older head, given as a file or a size",
                "HEAD|SIZE");
    command.add("--to", &flags->to, "Use this head instead of the newest", "HEAD").needs = "--from";
    add_timeout_option(command, flags->timeout_s, "How long to wait for a head that covers the message", 0);
    command.add("--json", &flags->json, "Print the proof as JSON");
    add_key_option(command, flags->key_file);
    command.footer =
        "A proof contains hashes and a signed head, but no other messages. Checking it requires only the public key.\n"
        "Exit codes: 0 success, 1 the message is not signed, messages needed for the proof were deleted or changed, "
        "or\n"
        "the heads contradict each other, 2 usage error or no ledger, 4 no feed responded.\n\n"
        "Examples:\n"
        "  anel prove 42 shared_data --heads heads > 42.tlog-proof\n"
        "  anel verify --proof 42.tlog-proof --public-key signing.key.pub\n"
        "  anel prove --from held.head shared_data --heads heads > since-held.proof";
    return command;
}

}  // namespace anel::command
