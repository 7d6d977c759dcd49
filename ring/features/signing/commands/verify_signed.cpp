#include "ring/features/signing/commands/verify_signed.hpp"

#include <fmt/format.h>

#include "ring/cli/commands.hpp"
#include "ring/features/repair/commands/report_json.hpp"
#include "ring/features/signing/consistency.hpp"
#include "ring/features/signing/heads_folder.hpp"

namespace anel::command {
namespace {

nlohmann::json ranges_as_json(const std::vector<signing::SequenceRange>& ranges) {
    auto all = nlohmann::json::array();
    for (const auto& range : ranges) {
        all.push_back({{"first_sequence", range.first.value}, {"last_sequence", range.last.value}});
        if (!range.why.empty()) all.back()["error"] = range.why;
        if (range.is_unknown) all.back()["inconclusive"] = true;
    }
    return all;
}

int refuse_proof(const std::string& why, ProofOutput output) {
    if (output == ProofOutput::json) print_json({{"clean", false}, {"difference", why}});
    return fail("verify", why, exit_incomplete);
}

}  // namespace

Result<signing::PublicKey> public_key_from(const std::string& given) {
    if (const auto key = signing::PublicKey::parse(given)) return *key;
    const auto text = signing::read_whole(given);
    if (const auto key = signing::PublicKey::parse(text.value_or(""))) return *key;
    // Do not echo the argument, which may be the secret key.
    return failure(
        ErrorCode::bad_configuration,
        fmt::format("--public-key: {}; specify NAME+ID+KEY, as printed by anel sign --new-key, or the .pub file",
                    text ? "the file has no public key" : "it is neither a key nor a readable file"));
}

nlohmann::json heads_as_json(const signing::HeadsReport& report) {
    const auto& newest = report.newest;
    return {{"count", report.heads},
            {"origin", json_of(newest ? std::optional{newest->origin.text()} : std::nullopt)},
            {"last_sequence", json_of(newest ? std::optional{newest->last().value} : std::nullopt)},
            {"vouched", ranges_as_json(report.vouched)},
            {"unvouched", ranges_as_json(report.unvouched)},
            {"differing", ranges_as_json(report.differing)},
            {"refused", report.refused},
            {"unchecked", report.unchecked},
            {"strays", report.strays},
            {"unreadable", report.unreadable},
            {"bytes_before", report.bytes_before},
            {"bytes_after", report.bytes_after},
            {"unsigned_times", report.has_unsigned_times}};
}

int verify_proof(const std::string& file, const signing::PublicKey& key, ProofOutput output) {
    constexpr std::size_t proof_bytes_max = 1024 * 1024 * 1024;  // escapes and base64 make a message much longer
    const auto text = signing::read_whole(file, proof_bytes_max);
    if (!text) return fail("verify", "--proof " + text.error().message(), exit_usage);
    if (text->starts_with("old ")) {
        return fail("verify", fmt::format("{} is a consistency proof; specify the older head with --from", file),
                    exit_usage);
    }
    const auto proof = signing::open_proof(*text, key);
    if (!proof) return refuse_proof(fmt::format("{}: {}", file, proof.error().message()), output);
    const auto origin = proof->head.origin.text();
    if (output == ProofOutput::json) {
        print_json({{"clean", true},
                    {"difference", nullptr},
                    {"origin", origin},
                    {"sequence", proof->sequence().value},
                    {"leaf", proof->leaf}});
    } else if (output == ProofOutput::text) {
        fmt::print("proved: {} signed this message as sequence {} of tree {}\n{}", key.name(), proof->sequence().value,
                   origin, proof->leaf);
    }
    return exit_success;
}

int verify_consistency(const std::string& file, const std::string& old_head, const signing::PublicKey& key,
                       ProofOutput output) {
    const auto text = signing::read_whole(file);
    if (!text) return fail("verify", "--proof " + text.error().message(), exit_usage);
    const auto old = signing::read_head(old_head, &key);
    if (!old && old.error().code != ErrorCode::malformed)
        return fail("verify", "--from " + old.error().message(), exit_usage);
    if (!old) return refuse_proof(old.error().message(), output);
    const auto proof = signing::open_consistency(*text, *old, key);
    if (!proof) return refuse_proof(fmt::format("{}: {}", file, proof.error().message()), output);
    if (output == ProofOutput::json) {
        print_json({{"clean", true},
                    {"difference", nullptr},
                    {"origin", old->origin.text()},
                    {"old_last_sequence", old->last().value},
                    {"last_sequence", proof->head.last().value},
                    {"head", proof->head.note}});
    } else if (output == ProofOutput::text) {
        fmt::print("proved: the head that ends with sequence {} continues the one that ends with {}, in the tree {}\n",
                   proof->head.last().value, old->last().value, old->origin.text());
    }
    return exit_success;
}

}  // namespace anel::command
