// `anel setup`: protects a log by running the other commands, and skips what is done.
#include <spawn.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <format>
#include <memory>
#include <print>
#include <ranges>
#include <string>
#include <vector>

#include "common/files/users/permissions.hpp"
#include "common/files/users/privilege.hpp"
#include "common/os/clock.hpp"
#include "common/protocol/certificate.hpp"
#include "common/text/concat.hpp"
#include "common/text/escape.hpp"
#include "common/text/plural.hpp"
#include "programs/anel/commands.hpp"
#include "programs/anel/support/signer_files.hpp"
#include "programs/anel/support/this_machine.hpp"
#include "programs/anel/up/children.hpp"
#include "programs/shared/cli/console.hpp"
#include "programs/shared/settings/ledger_settings.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/register_files.hpp"
#include "store/keys/key_files.hpp"
#include "store/read/copy_list.hpp"
#include "store/read/reader_names.hpp"
#include "store/retention/prune.hpp"
#include "store/signing/heads_folder.hpp"

namespace anel::command {
namespace {

using Words = std::vector<std::string>;

constexpr const char* backup_settings = "/etc/anel/backup.env";
constexpr const char* signers_feed_key = "/etc/anel-signer/signer.key_secret";

struct SetupFlags {
    std::string folder;
    Words clients;
    std::string backup;
    std::string sign;
    std::string retention_days;
    std::string retention_bytes;
    bool yes = false;
};

std::unexpected<Error> refuse_setup(std::string cause, Hint hint = {}) {
    return failure(ErrorCode::bad_configuration, "nothing was changed, because " + cause, std::move(hint));
}

std::string as_typed(const Words& words) { return printable(join(words | std::views::transform(shell_word), " ")); }

/// Each step is a process of its own, because commands change their user and their umask.
Result<void> run_step(const Words& words) {
    leave_data_folder();
    std::vector<char*> arguments;
    auto own = words;
    if (own.front() == "anel") own.front() = program_folder() / "anel";
    for (auto& word : own) arguments.push_back(word.data());
    arguments.push_back(nullptr);
    std::fflush(stdout);
    pid_t child = 0;
    int status = 0;
    if (const int error = ::posix_spawnp(&child, arguments.front(), nullptr, nullptr, arguments.data(), environ);
        error != 0)
        return io_failure("run " + words.front(), error);
    while (::waitpid(child, &status, 0) < 0 && errno == EINTR) {
    }
    if (status == 0) return {};
    return failure(ErrorCode::io_failed, std::format("this step has failed: {}", as_typed(words)),
                   "fix the cause, and run anel setup again");
}

/// Sets variables in a systemd environment file, and keeps its other lines.
Result<void> set_variables(const std::filesystem::path& path, const Variables& wanted) {
    const auto present = with_file({}, path);
    if (std::ranges::includes(present, wanted)) return {};
    std::string text;
    const auto old = read_callers_file(path).value_or("");
    for (std::string_view rest = old; !rest.empty();) {
        const auto line = take_until('\n', rest);
        if (!wanted.contains(std::string{trimmed(line.substr(0, line.find('=')))})) text += std::format("{}\n", line);
    }
    for (const auto& [name, value] : wanted) text += std::format("{}='{}'\n", name, value);
    const auto folder = ANEL_TRY(Folder::open_parent_of(path));
    ANEL_TRY(replace_file(folder, path.filename(), text));
    return {};
}

class Setup {
public:
    explicit Setup(SetupFlags flags) : flags_{std::move(flags)} {}

    Result<int> run() {
        ANEL_TRY(check_request());
        if (const auto risks = ANEL_TRY(find_risks()); !risks.empty() && !flags_.yes) {
            return fail("setup",
                        std::format("nothing was changed, because {}; to confirm, add --yes", join(risks, ", and ")),
                        exit_incomplete);
        }
        ANEL_TRY(make_keys());
        ANEL_TRY(has_units_ ? start_nodes() : make_ledger());
        ANEL_TRY(set_limits());
        if (!flags_.sign.empty()) ANEL_TRY(start_signer());
        ANEL_TRY(start_backup());
        print_what_is_left();
        return exit_success;
    }

private:
    // --- before anything is changed --------------------------------------------------------------

    Result<void> check_request() {
        if (flags_.clients.empty() && flags_.backup.empty() && flags_.sign.empty() && limit_values().empty())
            return refuse_setup("no protection was asked for", "see anel setup --help");
        for (const auto& name : flags_.clients) {
            if (!is_client_name(name))
                return invalid_value("--client", name, "1 to 40 letters, digits, '.', '_' and '-'");
            if (name == signer_name_prefix)
                return invalid_value("--client", name, "another name, because the signer's key has this one");
        }
        if (!flags_.sign.empty()) ANEL_TRY(signing::SigningKey::make(flags_.sign));
        limits_ = ANEL_TRY(with_values({}, {"flag", limit_values()})).retention;
        const auto given = ANEL_TRY(folder_to_change("setup", flags_.folder));
        if (flags_.folder.empty() && given == ".") ANEL_TRY(check_is_of_ring(given));
        folder_ = place_of_folder(given);
        signer_ = signer_files_of(folder_);
        nodes_ = package_nodes_of(folder_);
        has_units_ = !nodes_.empty() && callers_file_status("/run/systemd/system");
        if (has_units_ && ::geteuid() != 0)
            return refuse_setup("only root can enable the package's units", "run it with sudo");

        target_ = flags_.backup.empty() ? "" : place_of_folder(flags_.backup);
        auto stored = has_units_ ? with_file({}, backup_settings) : Variables{};
        earlier_target_ = stored["BACKUP_TARGET"];
        if (flags_.retention_days.empty() && target_ != earlier_target_ && !target_.empty())
            limits_.days = parse_number(stored["BACKUP_RETENTION_DAYS"]).value_or(0);
        if (target_.empty()) target_ = earlier_target_;
        for (const auto& other : {folder_, signer_.heads.parent_path().string()}) {
            if ((target_ + "/").starts_with(other + "/"))
                return refuse_setup("the backup would be inside " + other, "choose a folder on another disk");
        }
        if (has_units_ && target_.find_first_of("'\n") != std::string::npos)
            return invalid_value("--backup", target_, "a path without ' and line breaks");
        for (const auto& file : flags_.sign.empty() ? std::vector<std::filesystem::path>{}
                                                    : std::vector{signer_.signing_key, signer_.heads}) {
            if (!check_out_of_reach(file, folder_))
                return refuse_setup(
                    std::format("the owner of {} could replace {}", folder_, file.string()),
                    "keep the data folder in a folder that only root can write, or run this as its owner");
        }
        return {};
    }

    [[nodiscard]] Values limit_values() const { return limit_flags(flags_.retention_days, flags_.retention_bytes); }

    /// Returns what needs --yes.
    Result<Words> find_risks() {
        Words risks;
        const WallTime now = moment_now().wall_us;
        ANEL_TRY(enter_data_folder(folder_));
        if (limits_.days != 0 && !target_.empty() &&
            callers_file_status(std::filesystem::path{target_} / ledger_folder)) {
            ANEL_TRY(add_target_folder(target_));
            const auto due =
                ANEL_TRY(prune(target_, {.limits = {.days = limits_.days}, .now_us = now, .dry_run = true})).removed;
            if (!due.empty())
                risks.push_back(
                    std::format("the age limit would delete {} from {}", plural(due.size(), "file"), target_));
        }
        if (!callers_file_status(folder_)) return risks;
        const auto folder = ANEL_TRY(DataFolder::open(folder_, Intent::add_key));
        has_ledger_ = folder.has_ledger();
        if (folder.anel.valid()) {
            is_closed_ = ANEL_TRY(keys_are_needed(folder));
            keys_ = ANEL_TRY(clients_with_keys(folder));
        }
        const bool needs_feed_key = has_units_ && !flags_.sign.empty();
        if (needs_feed_key && flags_.clients.empty() && !is_closed_)
            return refuse_setup("the signer needs a key, and the first key closes the ring",
                                "add --client NAME for each application");
        if (needs_feed_key &&
            has_key(std::string{signer_name_prefix}) != callers_file_status(signers_feed_key).has_value()) {
            return refuse_setup(std::format("only one of the ring's key 'signer' and {} exists", signers_feed_key),
                                "delete that file, or run anel key remove signer, and try again");
        }
        if (!has_ledger_) return risks;
        FolderReader reader{folder_};
        if (const auto read = reader.refresh(); !read) return failure(ErrorCode::io_failed, read.error().text);
        if (!flags_.clients.empty() && !is_closed_ && (reader.end().value != 0 || RegisterFiles::has_node(folder_)))
            risks.emplace_back("the first key would lock out all clients that have none");
        const auto stored = ANEL_TRY(read_settings(folder));
        has_age_limit_ = stored.retention.days != 0;
        const auto wanted = ANEL_TRY(with_values(stored, {"flag", limit_values()})).retention;
        if (const auto due = wanted != stored.retention ? ANEL_TRY(count_due(folder_, wanted, now)) : DueText{};
            due.any())
            risks.push_back(std::format("these limits would delete up to {}", plural(due.messages, "message")));
        return risks;
    }

    [[nodiscard]] bool has_key(const std::string& name) const { return std::ranges::contains(keys_, name); }

    // --- the steps -------------------------------------------------------------------------------

    Result<void> make_keys() {
        leave_data_folder();
        if (!callers_file_status(folder_)) ANEL_TRY(Folder::create_all(folder_));
        for (const auto& name : flags_.clients) {
            if (has_key(name)) std::print("{} already has a key, which stays\n", name);
            else ANEL_TRY(run_step({"anel", "key", "new", name, folder_}));
            keys_.push_back(name);
        }
        return {};
    }

    Result<void> start_nodes() {
        Words command{"systemctl", "enable", "--now"};
        for (auto& node : nodes_) command.push_back("aneld@" + node["ID"]);
        return run_step(command);
    }

    /// The limits, the signer and the backup need a ledger, so this creates the one that the first node would.
    Result<void> make_ledger() {
        if (has_ledger_) return {};
        auto environment =
            values_of(nodes_.empty() ? own_variables() : with_file(nodes_.front(), "/etc/anel/output.env"));
        for (const auto& setting : setting_table()) {
            if (setting.scope == Setting::Scope::node) environment.erase(setting.name);
        }
        const auto settings = ANEL_TRY(resolve_settings({{"environment", environment}}));
        LedgerOptions options;
        options.folder = folder_;
        options.format = settings.format;
        options.settings = settings_of_new_ledger(settings);
        auto folder = ANEL_TRY(DataFolder::open(folder_, Intent::run));
        const mode_t mask = ::umask(0);
        ::umask(mask);
        keep_others_out_like(folder_);
        const auto made = FileLedger::make(folder, options);
        ::umask(mask);
        return made;
    }

    Result<void> set_limits() const {
        Words command{"anel", "settings", folder_, "--yes"};
        for (const auto& [name, value] : limit_values()) command.append_range(Words{flag_of(name), value});
        return limit_values().empty() ? Result<void>{} : run_step(command);
    }

    Result<void> start_signer() {
        if (const auto key = signing::read_plain(signer_.signing_key)) {
            const auto parsed = signing::SigningKey::parse(*key);
            std::print("the signing key {}already exists, and stays\n",
                       parsed ? printable(parsed->public_key().name()) + " " : "");
        } else {
            ANEL_TRY(run_step({"anel", "sign", folder_, "--new-key", flags_.sign}));
        }
        if (!has_units_) return is_being_signed() ? Result<void>{} : run_step({"anel", "sign", folder_, "--until-end"});
        if (const std::string name{signer_name_prefix}; !has_key(name))
            ANEL_TRY(run_step({"anel", "key", "new", name, folder_, "--rights", "read", "--out", signers_feed_key}));
        return run_step({"systemctl", "enable", "--now", "anel-signer"});
    }

    [[nodiscard]] bool is_being_signed() const {
        const auto heads = Folder::open_as_caller(signer_.heads);
        return heads && heads->lock(LockKind::shared) == Lock::busy;
    }

    [[nodiscard]] Words backup_command_line() const {
        Words command{"anel", "backup", "--update", folder_, target_};
        if (limits_.days != 0) command.append_range(Words{"--retention-days", std::to_string(limits_.days)});
        return command;
    }

    Result<void> start_backup() {
        if (!has_units_) return target_.empty() ? Result<void>{} : run_step(backup_command_line());
        leave_data_folder();
        if (!flags_.retention_days.empty())
            ANEL_TRY(set_variables(backup_settings, {{"BACKUP_RETENTION_DAYS", std::to_string(limits_.days)}}));
        if (flags_.backup.empty()) return {};
        // A target that does not work must not replace one that does.
        ANEL_TRY(run_step({"/usr/libexec/anel/check-mount", target_}));
        if (target_ != earlier_target_ || !callers_file_status(std::filesystem::path{target_} / ledger_folder))
            ANEL_TRY(run_step(backup_command_line()));
        ANEL_TRY(set_variables(backup_settings, {{"BACKUP_TARGET", target_}}));
        ANEL_TRY(run_step({"systemctl", "start", "anel-backup"}));
        return run_step({"systemctl", "enable", "--now", "anel-backup.timer"});
    }

    void print_what_is_left() const {
        if (!earlier_target_.empty() && earlier_target_ != target_) {
            std::print("the backup in {} is no longer updated, so release its hold: see anel reader list {}\n",
                       printable(earlier_target_), as_typed({folder_}));
        }
        const auto owner = callers_file_status(folder_).value_or(FileStatus{}).owner;
        if (!flags_.sign.empty()) {
            // The package's folder also has the key with which the signer reads the feeds.
            const auto secret = has_units_ ? signer_.signing_key.parent_path() : signer_.signing_key;
            std::print("keep a copy off this machine: {}\ngive this file to your auditor: {}.pub\n",
                       printable(secret.string()), printable(signer_.signing_key.string()));
        }
        if (!target_.empty())
            std::print("keep a copy off this machine, and private: the backup in {}\n", printable(target_));
        if (owner == ::geteuid() && (!flags_.sign.empty() || !target_.empty())) {
            std::print(
                "one user controls the log, its backup and its signer. To separate them, give the data folder to "
                "another user, and run this as root\n");
        }
        if (has_units_) return std::print("anel status shows what is protected\n");
        std::print("keep these running, for example under your supervisor:\n");
        for (int node = 0; node < 3 && !RegisterFiles::has_node(folder_); ++node) {
            std::print("  aneld --data {} --port {} --feed-port {} --mode fast --nodes-expected 3\n",
                       as_typed({folder_}), 5001 + node, 7001 + node);
        }
        if (RegisterFiles::has_node(folder_)) std::print("  the nodes, which are running now\n");
        if (!flags_.sign.empty()) std::print("  {}\n", as_typed({"anel", "sign", folder_}));
        if (!target_.empty())
            std::print("and run this every five minutes, for example from cron:\n  {}\n",
                       as_typed(backup_command_line()));
        if (target_.empty() != flags_.retention_days.empty() && (has_age_limit_ || !flags_.retention_days.empty()))
            std::print(
                "a backup has its own age limit: keep or change --retention-days in the command that updates it\n");
    }

    const SetupFlags flags_;
    std::string folder_;
    std::string target_;
    std::string earlier_target_;  ///< the one in the package's settings
    RetentionLimits limits_;
    SignerFiles signer_;
    std::vector<Variables> nodes_;  ///< the package's, if they use this folder
    bool has_units_ = false;
    bool has_ledger_ = false;
    bool is_closed_ = false;
    bool has_age_limit_ = false;
    Words keys_;
};

}  // namespace

Command setup_command() {
    auto flags = std::make_shared<SetupFlags>();
    Command command{"setup", "Protect a log with client keys, a backup, a signer and limits", [flags] {
                        const auto code = Setup{*flags}.run();
                        return code ? *code : fail("setup", code.error());
                    }};
    add_folder_argument(command, flags->folder);
    command.add("--client", &flags->clients, "Create a key for this application, as NAME.key_secret; repeatable",
                "NAME");
    command.add("--backup", &flags->backup,
                "Keep an incremental backup in this folder, which should be on another disk", "DIR");
    command.add("--sign", &flags->sign, "Sign all messages, with a key of this name, such as clinic.example", "NAME");
    command.add("--retention-days", &flags->retention_days,
                "Delete older messages, also from the backup; for example 7y", "N");
    command.add("--retention-bytes", &flags->retention_bytes,
                "Delete the oldest messages beyond this size, but not from the backup", "BYTES");
    command.add("--yes", &flags->yes, "Go on even if that deletes messages, or locks out clients that have no key");
    command.synonyms = {"init", "install", "protect"};
    command.footer =
        "Safe to repeat: it skips what is done, never replaces a key, and leaves alone what no option names.\n"
        "With the Debian package, it enables the nodes, the signer and the backup timer. Elsewhere, it does the "
        "one-time\n"
        "steps, and prints the commands that must keep running.\n"
        "Exit codes: 0 success, 1 --yes is missing, or a step has failed, 2 usage error.\n\n"
        "Example:\n"
        "  anel setup /var/lib/anel --client shop --backup /mnt/b --sign clinic.example --retention-days 7y";
    return command;
}

}  // namespace anel::command
