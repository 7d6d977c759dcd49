// `anel prove`: prints the proof that one message is in a signed tree.
#include <fmt/format.h>

#include "common/reading/tailer.hpp"
#include "common/try.hpp"
#include "ring/command/commands.hpp"
#include "ring/command/print_json.hpp"
#include "ring/command/read/chosen_source.hpp"
#include "ring/command/signing/read_exit_code.hpp"
#include "ring/signing/proof.hpp"

namespace anel::command {
namespace {

struct ProveFlags {
    std::uint64_t sequence = 0;
    std::vector<std::string> where;
    std::string heads;
    std::string key_file;
    double timeout_s = 5;
    bool json = false;
};

/// Waits for a head that covers the message, because a signer is always a little behind the ack.
Result<signing::Prover> await_head(const ProveFlags& flags) {
    constexpr double polls_a_second = 10;
    for (int polls = 0;; ++polls) {
        auto prover = ANEL_TRY(signing::Prover::open(flags.heads, {flags.sequence}));
        if (prover) return std::move(*prover);
        if (!(polls / polls_a_second < flags.timeout_s)) break;
        sleep_for(std::chrono::duration<double>{1.0 / polls_a_second});
    }
    return failure(
        ErrorCode::malformed,
        fmt::format("no head in {} covers sequence {}: there is no such message, or anel sign has not got to it",
                    flags.heads, flags.sequence));
}

ReadResult<signing::Proof> make_proof(MessageSource& source, signing::Prover& prover) {
    for (Tailer tailer{source, {.start = prover.first(), .last = prover.last()}}; !tailer.is_done();) {
        const auto rounds = ANEL_TRY(tailer.next(std::chrono::seconds{1}));
        for (const auto& round : rounds) ANEL_TRY(prover.take(round));
    }
    return prover.finish();
}

int run(const ProveFlags& flags) {
    if (flags.sequence == 0) return fail("prove", "sequence 0: allowed: 1 or more", exit_usage);
    const auto chosen = open_source(flags.where, flags.key_file);
    if (!chosen) return fail("prove", chosen.error());
    auto prover = await_head(flags);
    if (!prover) return fail("prove", prover.error());
    const auto proof = make_proof(*chosen->source, *prover);
    if (!proof) return fail("prove", proof.error().text, read_exit_code(proof.error()));
    if (flags.json) print_json_line({{"sequence", flags.sequence}, {"proof", proof->text()}});
    else fmt::print("{}", proof->text());
    return exit_success;
}

}  // namespace

Command prove_command() {
    auto flags = std::make_shared<ProveFlags>();
    Command command{"prove", "Print a proof for one signed message that shows no other",
                    [flags] { return run(*flags); }};
    command.add("sequence", &flags->sequence, "The message's number", "N").required = true;
    add_where_option(command, flags->where);
    command.add("--heads", &flags->heads, "The folder that anel sign writes, or a copy of it", "DIR").required = true;
    add_timeout_option(command, flags->timeout_s, "How long to wait for a head that covers the message");
    command.add("--json", &flags->json, "Print the proof in a JSON object");
    add_key_option(command, flags->key_file);
    command.footer =
        "The proof has the message, some hashes and a signed head. To check it, the public key is enough.\n"
        "Exit code: 0 printed, 1 the message is not signed, or it or others near it are removed or changed, 2 usage, "
        "or\n"
        "there is no ledger, 4 no feed answered.\n\n"
        "Example:\n  anel prove 42 shared_data --heads heads > 42.tlog-proof\n"
        "  anel verify --proof 42.tlog-proof --public-key signing.key.pub";
    return command;
}

}  // namespace anel::command
