// `anel sign`: tails a ring's output as a named reader, and writes signed heads. It also generates signing keys.
#include <fcntl.h>

#include <format>
#include <memory>
#include <print>

#include "client/src/clock.hpp"
#include "common/base/print_error.hpp"
#include "common/files/io/durable_file.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/os/systemd.hpp"
#include "common/reading/named_reader.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/chosen_source.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/cli/print_json.hpp"
#include "store/read/reader_names.hpp"
#include "store/signing/signer.hpp"

namespace anel::command {
namespace {

struct SignFlags {
    std::vector<std::string> where;
    std::string heads;
    std::string signing_key;
    std::string new_key;
    std::string key_file;
    std::string reader{signer_name_prefix};
    std::optional<std::int64_t> first;
    std::uint64_t interval_ms = 1000;
    bool unnamed = false;
    bool until_end = false;
    bool json = false;
};

Result<void> make_signing_key(const SignFlags& flags) {
    const auto key = ANEL_TRY(signing::SigningKey::make(flags.new_key));
    const std::string secret_file = ANEL_TRY(add_target_file(flags.signing_key));
    const auto public_file = secret_file + ".pub";
    const auto already_exists = [](const std::string& path) {
        return failure(ErrorCode::bad_configuration,
                       std::format("{} already exists, and will not be overwritten", path), "name another file");
    };
    const auto folder = ANEL_TRY(Folder::open_parent_of(secret_file));
    const auto name = std::filesystem::path{secret_file}.filename().string();
    const auto create = [&](const std::string& file, const std::string& line, mode_t mode) {
        return create_file(folder, file, {.kind = file, .mode = mode}, {as_bytes(line + "\n")});
    };
    if (ANEL_TRY(folder.has(name + ".pub"))) return already_exists(public_file);
    const auto public_text = key.public_key().text();
    if (!ANEL_TRY(create(name, key.secret_text(), 0600))) return already_exists(flags.signing_key);
    if (!ANEL_TRY(create(name + ".pub", public_text, 0644))) return already_exists(public_file);
    if (flags.json) print_json_line({{"public_key", public_text}});
    else std::print("{}\n", public_text);
    return {};
}

Result<signing::Signer> open_signer(const SignFlags& flags) {
    const auto refuse = [](std::string why) { return failure(ErrorCode::bad_configuration, std::move(why)); };
    if (flags.first.value_or(1) < 1) return invalid_value("--first", *flags.first, "at least 1");
    ANEL_TRY(check_reader_name(flags.reader));
    const auto key_text = signing::read_whole(ANEL_TRY(add_target_file(flags.signing_key)));
    const auto key = signing::SigningKey::parse(key_text.value_or(""));
    if (!key) {
        return refuse(
            std::format("--signing-key {}; specify the secret key file created by anel sign --new-key",
                        key_text ? flags.signing_key + ": it is not a signing key" : key_text.error().message()));
    }
    ANEL_TRY(add_target_folder(flags.heads));
    if (const auto created = Folder::create(flags.heads); !created) {
        return refuse(std::format("--heads {}: {}", flags.heads, reason_of(created.error())));
    }
    auto signer = ANEL_TRY(signing::Signer::open(flags.heads, *key));
    const auto& newest = signer.newest();
    if (newest && flags.first && static_cast<std::uint64_t>(*flags.first) != newest->origin.first.value) {
        return refuse(std::format(
            "--first {}: the signatures in {} start at sequence {}; specify an empty folder to start a new Merkle tree",
            *flags.first, flags.heads, newest->origin.first.value));
    }
    return signer;
}

class Signing {
public:
    Signing(const SignFlags& flags, ChosenSource& chosen, signing::Signer& signer)
        : flags_{flags},
          chosen_{chosen},
          signer_{signer},
          named_{*chosen.source, flags.reader, Truth::reader,
                 [](const std::string& text) { print_error("anel sign: {}\n", text); }, client::generation_after} {}

    int run() {
        catch_signals();
        const auto tailed = tail();
        // Sign the remaining messages even if reading failed. They were durable when we read them, so if the ledger has
        // since lost them, the signature is evidence of that loss.
        if (const auto written = signer_.sign(); !written) return fail("sign", written.error());
        if (!tailed) return report(tailed.error());
        if (end_) commit_cursor();
        print_newest();
        if (chosen_.folder) print_notice("sign", *chosen_.folder);
        if (is_moved_) return exit_incomplete;
        return flags_.until_end && !is_done() ? fail("sign", "stopped before the end of the output", exit_incomplete)
                                              : exit_success;
    }

private:
    /// The longest time that we block without checking for a signal.
    static constexpr std::chrono::milliseconds slice{200};
    static constexpr std::size_t batch_bytes = 256 * 1024;

    [[nodiscard]] bool is_done() const {
        return is_moved_ || (flags_.until_end && end_ && signer_.cursor().sequence >= *end_);
    }

    [[nodiscard]] bool is_being_restored() const {
        return chosen_.folder &&
               DataFolder::open(*chosen_.folder, Intent::enter).transform(&DataFolder::kind) == FolderKind::unfinished;
    }

    ReadResult<void> tail() {
        while (!signalled() && !is_done()) {
            auto stepped = end_ ? read_next_batch() : start();
            ANEL_TRY(sign_if_due());
            if (stepped) continue;
            const auto fault = stepped.error().fault;
            if (!flags_.until_end && is_being_restored()) {
                end_.reset();
                has_found_ = false;
                sleep_for(slice);
                continue;
            }
            // A restore or `anel repair --adopt` gives the ledger a new id. Run start() again to handle that case.
            const bool may_be_new = fault == ReadFault::other_ledger || fault == ReadFault::other_history;
            if (may_be_new && std::exchange(end_, std::nullopt)) continue;
            if (fault == ReadFault::name_refused && has_started_) {
                release_reader_name();
                continue;
            }
            if (is_final(fault) || fault == ReadFault::unreadable || flags_.until_end) return stepped;
            warn(stepped.error().text);
            sleep_for(slice);
        }
        return {};
    }

    /// Checks that the ledger contains all signed messages, and commits the cursor so that retention keeps the unsigned
    /// ones. Sets `end_` on completion.
    ReadResult<void> start() {
        if (!has_found_) {
            const auto bounds = ANEL_TRY(chosen_.source->find({}, slice));
            if (!bounds) return {};
            const auto first = flags_.first ? Sequence{static_cast<std::uint64_t>(*flags_.first)} : bounds->oldest;
            if (const auto restore = ANEL_TRY(signer_.follow_restore(bounds->ledger)))
                print_error("anel sign: the new tree {} begins; tell your auditor. Withdrawn: {}\n", restore->to.text(),
                            restore->summary());
            else if (signer_.is_empty()) signer_.begin(bounds->ledger, first);
            else signer_.accept_adoption(bounds->ledger);
            has_found_ = true;
        }
        const auto checked = ANEL_TRY(chosen_.source->read(signer_.cursor(), 0, slice));
        if (!checked) return {};
        const Sequence end = checked->end;
        ReadResult<bool> committed = !is_named_;
        while (committed && !*committed && !signalled())
            committed = named_.commit_cursor(signer_.signed_cursor(), slice);
        // The machine that stores the cursor may be down. That must not delay signing; read_next_batch() tries again.
        if (!committed && is_final(committed.error().fault)) return forward_error(committed);
        end_ = end;
        has_started_ = true;
        has_found_ = false;
        return {};
    }

    ReadResult<void> read_next_batch() {
        const auto due_in = std::chrono::ceil<std::chrono::milliseconds>(sign_at_ - steady_now());
        const auto wait = has_unsigned() ? std::clamp(due_in, std::chrono::milliseconds{1}, slice) : slice;
        // Check before reading, because the last messages may have arrived just before the folder was closed.
        const bool is_closed = is_idle_ && chosen_.folder && DataFolder::was_moved(*chosen_.folder);
        const auto batch = ANEL_TRY(chosen_.source->read(signer_.cursor(), batch_bytes, wait));
        if (batch) ANEL_TRY(signer_.take(*batch));
        is_idle_ = batch && batch->rounds.empty();
        is_moved_ = is_closed && is_idle_;
        if (is_named_) ANEL_TRY(named_.commit_if_due(signer_.signed_cursor(), steady_now()));
        if (batch) warn(is_named_ ? named_.last_error() : "");
        return {};
    }

    [[nodiscard]] bool has_unsigned() const { return signer_.cursor().sequence != signer_.signed_cursor().sequence; }

    Result<void> sign_if_due() {
        if (!has_unsigned() || steady_now() < sign_at_) return {};
        sign_at_ = steady_now() + std::chrono::milliseconds{static_cast<std::int64_t>(flags_.interval_ms)};
        return signer_.sign();
    }

    /// Anyone who can write to the data folder can remove our reader name, but that must not stop the signer.
    void release_reader_name() {
        is_named_ = false;
        print_error(
            "anel sign: the reader {} was removed, or another one has taken it over; signing continues, but retention "
            "will not wait for the "
            "signer until you restart it\n",
            flags_.reader);
    }

    /// Commits the cursor before exiting. A failure is not fatal, because it only makes retention keep old files until
    /// the signer runs again.
    void commit_cursor() {
        if (!is_named_) return;
        const auto confirmed = named_.commit_cursor(signer_.signed_cursor(), 10 * slice);
        if (confirmed && *confirmed) return;
        print_error("anel sign: the reader {} could not commit its cursor: {}\n", flags_.reader,
                    confirmed ? "the commit timed out" : confirmed.error().text);
    }

    /// Prints an error only when it first occurs. An empty string clears the error.
    void warn(const std::string& error) {
        const bool had_error = std::exchange(has_error_, !error.empty());
        if (has_error_ && !had_error) print_error("anel sign: {}; still trying\n", error);
    }

    void print_newest() const {
        const auto& head = signer_.newest();
        if (flags_.json && head) {
            print_json_line({{"origin", head->origin.text()},
                             {"first_sequence", head->origin.first.value},
                             {"last_sequence", head->last().value}});
        } else if (flags_.json) {
            print_json_line({{"origin", nullptr}, {"first_sequence", nullptr}, {"last_sequence", nullptr}});
        } else {
            std::print("signed: {}\n", head ? sequences_text(head->origin.first, head->last()) : "no messages yet");
        }
    }

    /// Prints the error with a hint on how to continue, and returns the exit code.
    [[nodiscard]] int report(const ReadError& error) const {
        const auto start_over_hint =
            signer_.newest() ? std::format("keep {}, and start a new tree in a different --heads folder", flags_.heads)
                             : std::string{"start the tree at a later sequence"};
        std::string way;
        if (error.resume.value != 0)
            way = std::format(". To continue past this point, {}: --first {}", start_over_hint, error.resume.value);
        if (error.fault == ReadFault::other_ledger || error.fault == ReadFault::other_history) {
            way =
                ". Nothing in this history was signed. After anel restore, the signer goes on once its heads have the "
                ".restored "
                "that the restore has left. Otherwise, " +
                start_over_hint;
        }
        if (error.fault == ReadFault::name_refused) way = ". With --unnamed, retention does not wait for the signer";
        return fail("sign", error.text + way, read_exit_code(error));
    }

    const SignFlags& flags_;
    ChosenSource& chosen_;
    signing::Signer& signer_;
    NamedReader named_;
    std::optional<Sequence> end_;  ///< the end of the ledger at startup; unset until start() completes
    Instant sign_at_{};
    bool has_found_ = false;    ///< the first step of start() has completed
    bool has_started_ = false;  ///< start() has completed at least once; it reruns if the ledger id changes
    bool is_named_ = !flags_.unnamed;
    bool has_error_ = false;
    bool is_idle_ = false;
    bool is_moved_ = false;
};

/// Fills in the signing key and the heads, unless the command line has named them.
Result<void> choose_files(SignFlags& flags) {
    const bool lacks_heads = flags.heads.empty() && flags.new_key.empty();
    const bool has_files = !flags.signing_key.empty() && !lacks_heads;
    if (has_files && (!flags.where.empty() || !flags.new_key.empty())) return {};
    const auto folder = flags.where.empty() ? ANEL_TRY(folder_to_change("sign", {})) : folder_named(flags.where);
    const auto defaults = signer_files_of(folder);
    const auto choose = [&](std::string& flag, const std::filesystem::path& file, const char* option) -> Result<void> {
        const auto safe = check_out_of_reach(file, folder);
        if (!safe) return failure(safe.error().code, safe.error().cause, std::format("specify {}", option));
        flag = file;
        return {};
    };
    if (flags.signing_key.empty()) {
        ANEL_TRY(choose(flags.signing_key, defaults.signing_key, "--signing-key"));
        if (!flags.new_key.empty()) ANEL_TRY(Folder::create(defaults.signing_key.parent_path(), 0755));
    }
    if (lacks_heads && !callers_file_status(defaults.heads.parent_path()))
        return failure(ErrorCode::bad_configuration, defaults.heads.parent_path().string() + " does not exist",
                       "specify --heads");
    return lacks_heads ? choose(flags.heads, defaults.heads, "--heads") : Result<void>{};
}

int run_sign(SignFlags flags) {
    if (const auto chosen = choose_files(flags); !chosen) return fail("sign", chosen.error());
    if (!flags.new_key.empty()) {
        const auto made = make_signing_key(flags);
        return made ? exit_success : fail("sign", made.error());
    }
    auto chosen = open_source(flags.where, flags.key_file);
    if (!chosen) return fail("sign", chosen.error());
    auto signer = open_signer(flags);
    if (!signer) return fail("sign", signer.error());
    notify_ready();
    return Signing{flags, *chosen, *signer}.run();
}

}  // namespace

Command sign_command() {
    auto flags = std::make_shared<SignFlags>();
    Command command{"sign", "Tail the output and sign it, to make tampering detectable",
                    [flags] { return run_sign(*flags); }};
    add_where_option(command, flags->where);
    command.add("--signing-key", &flags->signing_key, "The secret key (default: FOLDER-signer/signing.key)", "FILE");
    command.add("--heads", &flags->heads,
                "Folder for the signed heads, created if missing (default: FOLDER-signer/heads)", "DIR");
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
        .excludes = {"--heads", "--first", "--until-end"};
    command.add("--json", &flags->json, "Print the new key or the final summary as JSON");
    add_key_option(command, flags->key_file);
    command.footer =
        "Run it on a separate machine, or as a separate user. It is safe to kill, and resumes from its newest head.\n"
        "After anel restore, it goes on by itself, in a new tree if signed messages were lost.\n"
        "Use anel verify to check a folder against the heads, and anel prove to prove a single message.\n"
        "Exit codes: 0 success, or stopped while waiting for messages, 1 messages were deleted or damaged, signed\n"
        "messages are missing from the ledger, a file cannot be written, or signing was interrupted, 2 usage\n"
        "error or no ledger, 4 no feed responded (only with --until-end).\n\n"
        "Examples:\n"
        "  anel sign shared_data --new-key example.com/orders && anel sign shared_data\n"
        "  anel sign 127.0.0.1:7001..7003 --signing-key signing.key --heads heads";
    return command;
}

}  // namespace anel::command
