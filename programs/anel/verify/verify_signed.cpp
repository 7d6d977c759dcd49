// `anel verify --public-key`: audits a folder or an excerpt against signed heads, or checks a proof.
#include <algorithm>
#include <filesystem>
#include <format>
#include <print>

#include "common/files/users/privilege.hpp"
#include "common/protocol/limits.hpp"
#include "programs/anel/support/progress_line.hpp"
#include "programs/anel/support/report_json.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/anel/verify/report.hpp"
#include "programs/anel/verify/verify.hpp"
#include "programs/shared/cli/console.hpp"
#include "store/signing/excerpt_audit.hpp"
#include "store/signing/heads_audit.hpp"
#include "store/signing/heads_folder.hpp"
#include "store/signing/proof.hpp"

namespace anel::command {
namespace {

enum class ProofOutput { nothing, text, json };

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

/// Accepts either a key or the path of a key file. Fails with `bad_configuration` otherwise.
Result<signing::PublicKey> public_key_from(const std::string& given) {
    if (const auto key = signing::PublicKey::parse(given)) return *key;
    const auto text = signing::read_whole(given);
    if (const auto key = signing::PublicKey::parse(text.value_or(""))) return *key;
    // Do not echo the argument, which may be the secret key.
    return failure(
        ErrorCode::bad_configuration,
        std::format("--public-key: {}; specify NAME+ID+KEY, as printed by anel sign --new-key, or the .pub file",
                    text ? "the file has no public key" : "it is neither a key nor a readable file"));
}

nlohmann::json restores_as_json(const std::vector<signing::RestoreNote>& restores) {
    auto all = nlohmann::json::array();
    for (const auto& restore : restores) {
        all.push_back(
            {{"time", restore.time},
             {"earlier_origin", restore.from.text()},
             {"pinned_sequence", restore.pinned.value},
             {"restored_sequence", restore.end.value},
             {"signed_sequence", restore.withdrawn.value != 0 ? nlohmann::json(restore.withdrawn.value) : nullptr}});
    }
    return all;
}

nlohmann::json heads_as_json(const signing::HeadsReport& report) {
    const auto& newest = report.newest;
    auto erasures = nlohmann::json::array();
    for (const auto& [sequences, record] : report.erasures)
        erasures.push_back({{"sequences", sequences.list()}, {"record", record.value}});
    return {{"count", report.heads},
            {"origin", json_of(newest ? std::optional{report.lineage->newest().text()} : std::nullopt)},
            {"last_sequence", json_of(newest ? std::optional{newest->last().value} : std::nullopt)},
            {"vouched", ranges_as_json(report.vouched)},
            {"unvouched", ranges_as_json(report.unvouched)},
            {"differing", ranges_as_json(report.differing)},
            {"erased", erasures},
            {"erased_without_record", report.unrecorded.list()},
            {"restores", report.lineage ? restores_as_json(report.lineage->restores()) : nlohmann::json::array()},
            {"withdrawn", report.withdrawn},
            {"refused", report.refused},
            {"unchecked", report.unchecked},
            {"strays", report.strays},
            {"unreadable", report.unreadable},
            {"bytes_before", report.bytes_before},
            {"bytes_after", report.bytes_after},
            {"unsigned_times", report.has_unsigned_times}};
}

/// Verifies the proof in a file, or on standard input for "-", and prints its message.
int verify_proof(const std::string& file, const signing::PublicKey& key, ProofOutput output) {
    // Escapes can make a message six times as long, and base64 adds a third.
    constexpr std::size_t proof_bytes_max = 8 * limits::message_bytes_max + small_file_bytes_max;
    const auto text = signing::read_whole(file, proof_bytes_max);
    if (!text) return fail("verify", "--proof " + text.error().message(), exit_usage);
    if (text->starts_with("old ") || text->starts_with(signing::restore_note_start)) {
        return fail("verify", std::format("{} is a consistency proof; specify the older head with --from", file),
                    exit_usage);
    }
    const auto proof = signing::open_proof(*text, key);
    if (!proof) return refuse_proof(std::format("{}: {}", file, proof.error().message()), output);
    const auto origin = proof->head.origin.text();
    if (output == ProofOutput::json) {
        print_json({{"clean", true},
                    {"difference", nullptr},
                    {"origin", origin},
                    {"sequence", proof->sequence().value},
                    {"leaf", proof->leaf}});
    } else if (output == ProofOutput::text) {
        print_lines(std::format("proved: {} signed this message as sequence {} of tree {}\n{}", key.name(),
                                proof->sequence().value, origin, proof->leaf));
    }
    return exit_success;
}

/// Verifies a consistency proof, which shows that a newer signed head extends the one in the file `old_head`.
int verify_consistency(const std::string& file, const std::string& old_head, const signing::PublicKey& key,
                       ProofOutput output) {
    const auto text = signing::read_whole(file);
    if (!text) return fail("verify", "--proof " + text.error().message(), exit_usage);
    const auto old = signing::read_head(old_head, &key);
    if (!old && old.error().code != ErrorCode::malformed)
        return fail("verify", "--from " + old.error().message(), exit_usage);
    if (!old) return refuse_proof(old.error().message(), output);
    const auto proof = signing::open_consistency(*text, *old, key);
    if (!proof) return refuse_proof(std::format("{}: {}", file, proof.error().message()), output);
    if (output == ProofOutput::json) {
        print_json({{"clean", true},
                    {"difference", nullptr},
                    {"origin", old->origin.text()},
                    {"old_last_sequence", old->last().value},
                    {"last_sequence", proof->head.last().value},
                    {"restores", restores_as_json(proof->restores)},
                    {"head", proof->head.note}});
    } else if (output == ProofOutput::text) {
        for (const auto& restore : proof->restores) std::print("withdrawn: {}\n", restore.summary());
        std::print("proved: the head that ends with sequence {} continues the one that ends with {}, in the tree {}\n",
                   proof->head.last().value, old->last().value, proof->head.origin.text());
    }
    return exit_success;
}

/// An auditor should not get the ring's secrets, so their absence is no fault in an audit. Returns a line for each.
std::vector<std::string> excuse_missing_secrets(VerifyReport& report) {
    std::vector<std::string> lines;
    for (auto& finding : report.findings) {
        if (!finding.is_missing_secret) continue;
        finding.is_fault = false;
        lines.push_back(finding.text + "; an audit does not need it, but a restore does");
    }
    const auto fault = std::ranges::find_if(report.findings, &VerifyFinding::is_fault);
    report.difference = fault != report.findings.end() ? std::optional{fault->line()} : std::nullopt;
    return lines;
}

int verify_excerpt(const VerifyFlags& flags, const Excerpt& excerpt, const signing::PublicKey& key) {
    const auto report =
        signing::audit_excerpt(excerpt, flags.heads, &key, ProgressLine{"verify"}.callback(), flags.allows_erased);
    if (!report) return fail("verify", "--heads " + report.error().message(), exit_usage);
    const auto difference = report->heads.difference();
    if (flags.json) {
        VerifyReport files;
        files.difference = difference;
        files.last_sequence = report->last;
        files.files = report->files;
        files.archives = static_cast<std::uint64_t>(
            std::ranges::count_if(excerpt.names, [](const auto& name) { return name.ends_with(".zst"); }));
        auto json = report_as_json(files);
        json["excerpt"] = true;
        json["heads"] = heads_as_json(report->heads);
        print_json(json);
    } else if (!flags.quiet) {
        std::print("excerpt: {}\n", report->contents());
        if (!flags.key_notice.empty()) std::print("{}\n", flags.key_notice);
        for (const auto& line : signing::describe(report->heads)) std::print("{}\n", line);
        const auto label = report->heads.label();
        if (difference) std::print("{}: {}\n", label.empty() ? "DIFFERS" : label, *difference);
        else
            std::print("clean: this excerpt proves {}, with none missing\n",
                       sequences_text(report->first, report->last));
    }
    return difference ? fail("verify", *difference, exit_differs) : exit_success;
}

int audit_folder(const VerifyFlags& flags, const std::string& folder, const signing::PublicKey& key) {
    auto report = verify_with_settings(folder, VerifyScope::all_of_any_copy);
    // The heads prove that a ledger existed, so a missing ledger means that all signed messages are lost.
    const bool is_lost = !report && report.error().code == ErrorCode::folder_unusable &&
                         find_file(folder).value_or(FileStatus{}).is_folder();
    if (is_lost) {
        VerifyReport lost;
        lost.add({.text = report.error().cause});
        lost.difference = report.error().cause;
        report = std::move(lost);
    }
    if (!report) return fail("verify", report.error().message(), exit_usage);
    auto lines = excuse_missing_secrets(*report);
    if (!flags.key_notice.empty()) lines.push_back(flags.key_notice);
    auto heads = signing::audit_heads(folder, flags.heads, key, ProgressLine{"verify"}.callback());
    if (!heads) return fail("verify", "--heads " + heads.error().message(), exit_usage);
    heads->allows_unrecorded = flags.allows_erased;
    std::ranges::move(signing::describe(*heads), std::back_inserter(lines));
    const AuditOutcome audit{.difference = heads->difference(),
                             .verdict_label = is_lost || !report->difference ? heads->label() : "",
                             .lines = std::move(lines),
                             .heads = heads_as_json(*heads),
                             .is_restore_pending = heads->is_restore_pending};
    return print_verdict(flags, folder, std::move(*report), audit);
}

}  // namespace

int verify_signed(VerifyFlags flags) {
    const auto folder = flags.folder.empty() ? default_data_folder() : flags.folder;
    const bool needs_heads = flags.proof.empty() && !is_report(flags.folder);
    const bool is_asked_for = flags.public_key || !flags.heads.empty() || !needs_heads || flags.allows_erased;
    const auto give_up = [&](const Error& why) {
        return is_asked_for ? fail("verify", why) : verify_checksums(flags, why.message());
    };
    if (needs_heads && flags.heads.empty()) {
        const auto heads = require_heads(folder);
        if (!heads) return give_up(heads.error());
        if (!is_asked_for && signing::list_heads(*heads).transform(&std::vector<std::filesystem::path>::empty) == true)
            return verify_checksums(flags, *heads + " has no signed heads yet");
        flags.heads = *heads;
    }
    const auto found = flags.public_key ? FoundKey{} : find_public_key(folder);
    if (!found) return give_up(found.error());
    const auto key = flags.public_key ? public_key_from(*flags.public_key) : *found->key;
    if (!key) return fail("verify", key.error());
    if (!flags.public_key)
        flags.key_notice = std::format("public key: {}, from {}", key->text(), printable(found->file));

    if (is_report(flags.folder)) return verify_report(flags, *key);
    if (needs_heads) {
        const auto target = open_verify_target(flags);
        if (!target) return fail("verify", target.error());
        return target->excerpt ? verify_excerpt(flags, *target->excerpt, *key)
                               : audit_folder(flags, target->folder, *key);
    }
    const auto output = flags.json ? ProofOutput::json : flags.quiet ? ProofOutput::nothing : ProofOutput::text;
    return flags.from ? verify_consistency(flags.proof, *flags.from, *key, output)
                      : verify_proof(flags.proof, *key, output);
}

}  // namespace anel::command
