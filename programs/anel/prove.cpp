// `anel prove`: prints the proof that one message is in a signed tree, or that a head extends an older one.
#include <format>
#include <memory>
#include <print>

#include "common/base/try.hpp"
#include "common/reading/erased_line.hpp"
#include "common/text/lines.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/await_head.hpp"
#include "programs/anel/support/chosen_source.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "store/signing/heads_folder.hpp"
#include "store/signing/proof.hpp"

namespace anel::command {
namespace {

struct ProveFlags {
    std::string sequence;  ///< with --from, this holds the first folder or feed instead
    std::vector<std::string> where;
    std::string from;
    std::string to;
    std::string heads;
    std::string key_file;
    double timeout_s = head_timeout_s;
    bool json = false;
};

int prove_message(const ProveFlags& flags) {
    const auto sequence = parse_number(flags.sequence).value_or(0);
    if (sequence == 0) {
        return fail(
            "prove",
            invalid_value("sequence", flags.sequence, "at least 1; for a consistency proof, use --from").error(),
            exit_usage);
    }
    const auto chosen = open_source(flags.where, flags.key_file);
    if (!chosen) return fail("prove", chosen.error());
    if (chosen->folder) print_notice("prove", *chosen->folder);
    auto heads = await_head(*chosen->source, flags.heads, {sequence}, flags.timeout_s);
    if (!heads) return fail("prove", heads.error());
    const auto proof = make_proof(*chosen->source, {std::move(heads->list), heads->covering, {sequence}});
    if (!proof) return fail("prove", proof.error().text, read_exit_code(proof.error()));
    if (hash_of_erased(proof->leaf))
        return fail("prove", std::format("sequence {} was erased", sequence), exit_incomplete);
    if (flags.json) print_json_line({{"sequence", sequence}, {"proof", proof->text()}});
    else std::print("{}", proof->text());
    return exit_success;
}

int prove_consistency(const ProveFlags& flags) {
    const auto newest = std::filesystem::path{flags.heads} / signing::newest_head_name;
    const auto head = signing::read_head(flags.to.empty() ? newest : std::filesystem::path{flags.to}, nullptr);
    if (!head) return fail("prove", head.error());
    std::optional<signing::Head> old;
    if (!parse_number(flags.from)) {
        const auto read = signing::read_head(flags.from, nullptr);
        if (!read) return fail("prove", "--from " + read.error().message(), exit_usage);
        old = *read;
    }
    signing::ConsistencyProof proof{.old_size = old ? old->size : *parse_number(flags.from), .path = {}, .head = *head};
    const auto refuse = [&](const std::string& why) {
        return fail("prove",
                    std::format("cannot prove that the signed head for {} follows --from {}: {}",
                                plural(head->size, "message"), flags.from, why),
                    exit_incomplete);
    };
    if (signing::read_restored(flags.heads, nullptr).value_or(std::nullopt)) {
        const auto chosen = open_source(flags.where, flags.key_file);
        if (!chosen) return fail("prove", chosen.error());
        if (head->last() > end_of_pending_restore(*chosen->source, flags.heads).value_or(head->last()))
            return refuse("a restore has withdrawn that head; start anel sign, which records that");
    }
    const auto restores = signing::read_restores(flags.heads, nullptr);
    if (!restores) return fail("prove", restores.error());
    const signing::Lineage lineage{*restores, head->origin};
    if (old && !lineage.shared_with(old->origin))
        return refuse("the two signed heads were written by different signers, or the signer started over");
    if (old && (!lineage.keeps(*old) || !lineage.keeps(*head)))
        return refuse("a restore has withdrawn some of the signed messages; anel verify names them");
    if (proof.old_size > head->size) return refuse(std::format("that has {}", proof.old_size));
    if (proof.old_size > 0 && proof.old_size < head->size) {
        const auto chosen = open_source(flags.where, flags.key_file);
        if (!chosen) return fail("prove", chosen.error());
        auto heads = signing::HeadList::open(flags.heads);
        if (!heads) return fail("prove", heads.error());
        auto in_newest_tree = *head;  // which has the frontiers
        in_newest_tree.origin = lineage.newest();
        const auto first_new = make_proof(
            *chosen->source, {std::move(*heads), in_newest_tree, {head->origin.first.value + proof.old_size}});
        if (!first_new) return fail("prove", first_new.error().text, read_exit_code(first_new.error()));
        proof.path = signing::consistency_before(*first_new).path;
    }
    if (old && old->origin != head->origin) proof.restores = lineage.restores();
    if (old && !proof.holds_for(*old))
        return refuse(
            "the two signed heads describe different histories. This can happen if both the data folder and the "
            "--heads folder were restored from a backup");
    if (flags.json) print_json_line({{"old_size", proof.old_size}, {"size", head->size}, {"proof", proof.text()}});
    else std::print("{}", proof.text());
    return exit_success;
}

int run_prove(ProveFlags flags) {
    if (!flags.from.empty() && !flags.sequence.empty()) flags.where.insert(flags.where.begin(), flags.sequence);
    const auto heads = require_heads(folder_named(flags.where), flags.heads);
    if (!heads) return fail("prove", heads.error());
    flags.heads = *heads;
    return flags.from.empty() ? prove_message(flags) : prove_consistency(flags);
}

}  // namespace

Command prove_command() {
    auto flags = std::make_shared<ProveFlags>();
    Command command{"prove", "Print an inclusion proof for a message, or a consistency proof for two heads",
                    [flags] { return run_prove(*flags); }};
    command.add("sequence", &flags->sequence, "The message's sequence; omit it with --from", "N");
    add_where_option(command, flags->where);
    command.add("--heads", &flags->heads,
                std::format("The folder that anel sign writes, or a copy of it ({})", default_heads_help), "DIR");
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
        "  anel prove 42 shared_data > 42.tlog-proof\n"
        "  anel verify --proof 42.tlog-proof --public-key signing.key.pub\n"
        "  anel prove --from held.head shared_data --heads heads > since-held.proof";
    return command;
}

}  // namespace anel::command
