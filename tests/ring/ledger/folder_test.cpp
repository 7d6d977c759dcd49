// Opening valid and invalid data folders. Each problem is reported with a clear one-line error.
#include <fcntl.h>
#include <sched.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <boost/test/unit_test.hpp>
#include <format>
#include <fstream>
#include <functional>
#include <iostream>
#include <thread>

#include "store/backup/backup.hpp"
#include "tests/ring/ledger/fixtures/ledger_helpers.hpp"
#include "tests/support/intercept.hpp"

using namespace anel;
using namespace anel::test;

BOOST_AUTO_TEST_SUITE(data_folder)

namespace {

std::string refusal(const LedgerOptions& options, ErrorCode code) {
    auto ledger = FileLedger::open(options);
    BOOST_REQUIRE(!ledger);
    BOOST_TEST((ledger.error().code == code), ledger.error().message());
    BOOST_TEST(ledger.error().message().find('\n') == std::string::npos);
    return ledger.error().message();
}
bool has(const std::string& text, std::string_view part) {
    BOOST_TEST(text.find(part) != std::string::npos, text);
    return true;
}
/// What another process says; what that does to its user and group does not come back.
std::string text_from_process(const std::function<std::string()>& say) {
    std::array<int, 2> ends{};
    BOOST_REQUIRE(::pipe(ends.data()) == 0);
    BOOST_TEST(run_in_child([&] {
                   const auto text = say();
                   return ::write(ends[1], text.data(), text.size()) == static_cast<ssize_t>(text.size()) ? 0 : 1;
               }) == 0);
    ::close(ends[1]);
    std::string text(4096, '\0');
    text.resize(static_cast<std::size_t>(std::max<ssize_t>(::read(ends[0], text.data(), text.size()), 0)));
    ::close(ends[0]);
    return text;
}
void write(const std::filesystem::path& path, std::string_view text) { std::ofstream{path} << text; }

/// Says that this test, or a part of it, cannot run here. Whoever runs the tests lists the lines of this form.
void tell_skipped(std::string_view reason) {
    const std::string& test_case = boost::unit_test::framework::current_test_case().p_name.get();
    std::cout << "skipped: " << test_case << ": " << reason << '\n' << std::flush;
}

/// The first call gives this process a mount namespace of its own. So its mounts end with it, even if it is killed.
bool has_private_mounts() {
    static const bool entered =
        ::unshare(CLONE_NEWNS) == 0 && ::mount("none", "/", nullptr, MS_REC | MS_PRIVATE, nullptr) == 0;
    return entered;
}

/// A file system mounted on a folder, where this process may do that.
class Mount {
public:
    Mount(const std::filesystem::path& at, const char* options, unsigned long flags = 0) : at_{at} {
        mounted_ = has_private_mounts() && ::mount("tmpfs", at.c_str(), "tmpfs", flags, options) == 0;
    }
    /// A bind mount: a file or folder seen in a second place, on the same disk.
    Mount(const std::filesystem::path& from, const std::filesystem::path& at) : at_{at} {
        mounted_ = has_private_mounts() && ::mount(from.c_str(), at.c_str(), nullptr, MS_BIND, nullptr) == 0;
    }
    Mount(const Mount&) = delete;
    Mount& operator=(const Mount&) = delete;
    ~Mount() {
        if (mounted_) {
            ::umount2(at_.c_str(), MNT_DETACH);
        }
    }
    [[nodiscard]] bool mounted() const {
        if (!mounted_) {
            tell_skipped("may not mount here");
        }
        return mounted_;
    }

private:
    std::filesystem::path at_;
    bool mounted_ = false;
};

}  // namespace

BOOST_AUTO_TEST_CASE(a_data_folder_that_is_missing_or_not_a_folder_is_refused) {
    const TestFolder folder;
    auto options = options_for(folder);
    options.folder = folder.path() / "none";
    has(refusal(options, ErrorCode::folder_unusable), "is missing: create it");
    write(folder.path() / "file", "x");
    options.folder = folder.path() / "file";
    has(refusal(options, ErrorCode::folder_unusable), "is not a folder");
}

BOOST_AUTO_TEST_CASE(the_error_for_an_unwritable_folder_names_both_users_and_the_fixes) {
    if (::geteuid() != 0) {
        tell_skipped("only root can become another user");
        return;
    }
    const TestFolder folder;
    const auto name = folder.path().string();
    const auto told = [&](uid_t owner, unsigned mode) {
        BOOST_TEST(::chown(name.c_str(), owner, 23456) == 0);
        std::filesystem::permissions(folder.path(), std::filesystem::perms{mode});
        return text_from_process([&]() -> std::string {
            if (::setegid(23456) != 0 || ::seteuid(12345) != 0) {
                return "cannot become another user";
            }
            const auto ledger = FileLedger::open(options_for(folder));
            return ledger ? "it was opened" : ledger.error().message();
        });
    };
    const auto by = "cannot be written by uid 12345: ";
    BOOST_TEST(told(0, 0755) ==
               std::format("data folder {0} (owner uid 0, mode 755) {1}chown -R 12345:23456 {0}", name, by));
    BOOST_TEST(told(23456, 0755) ==
               std::format("data folder {0} (owner uid 23456, mode 755) {1}chown -R 12345:23456 {0}, "
                           "or run every node as its owner (with Docker: --user 23456:23456)",
                           name, by));
    BOOST_TEST(told(12345, 0555) ==
               std::format("data folder {0} (owner uid 12345, mode 555) {1}chmod -R u+rwX {0}", name, by));
}

// A container of a rootless runtime, or of one that remaps users: its uid 1000 is another user to the host, where the
// folder has to be given away, and the host's users have no number in it.
BOOST_AUTO_TEST_CASE(a_permission_error_shows_the_hosts_user_ids_in_a_remapped_container) {
    if (::geteuid() != 0) {
        tell_skipped("only root can become another user");
        return;
    }
    const TestFolder folder;
    const auto text = text_from_process([&]() -> std::string {
        if (::setegid(23456) != 0 || ::seteuid(12345) != 0 || ::prctl(PR_SET_DUMPABLE, 1) != 0 ||
            ::unshare(CLONE_NEWUSER) != 0) {
            return "skipped";
        }
        write("/proc/self/setgroups", "deny");
        write("/proc/self/uid_map", "1000 12345 1");
        write("/proc/self/gid_map", "1001 23456 1");
        const auto ledger = FileLedger::open(options_for(folder));
        return ledger ? "it was opened" : ledger.error().message();
    });
    if (text == "skipped") {
        tell_skipped("may not make a user namespace here");
        return;
    }
    BOOST_TEST(text == std::format("data folder {0} (owner uid 65534, mode 700) cannot be written by uid 1000: on the "
                                   "host, chown -R 12345:23456 {0}",
                                   folder.path().string()));
}

BOOST_AUTO_TEST_CASE(the_error_mentions_selinux_if_owner_and_mode_would_allow_writing) {
    const TestFolder folder;
    const Intercept selinux{
        [](const FileCall& call, const SystemCall& make) { return creates_file(call) ? fail_with(EACCES) : make(); }};
    has(refusal(options_for(folder), ErrorCode::folder_unusable), "with SELinux, give the volume the suffix :z");
}

BOOST_AUTO_TEST_CASE(the_error_for_ledger_files_that_belong_to_another_user_names_both_users) {
    if (::geteuid() != 0) {
        tell_skipped("only root can become another user");
        return;
    }
    const TestFolder folder;
    static_cast<void>(must_open(options_for(folder)));
    std::filesystem::permissions(folder.path(), std::filesystem::perms{0777});
    BOOST_TEST(run_in_child([&] {
                   if (::seteuid(12345) != 0) {
                       return 1;
                   }
                   auto ledger = FileLedger::open(options_for(folder));
                   const std::string ours = "/output.txt (owner uid 0, mode 640) cannot be written by uid 12345";
                   return !ledger && ledger.error().message().find(ours) != std::string::npos ? 0 : 2;
               }) == 0);
}

BOOST_AUTO_TEST_CASE(a_read_only_data_folder_is_refused) {
    const TestFolder folder;
    const Mount mount{folder.path(), "size=1m", MS_RDONLY};
    if (mount.mounted()) {
        has(refusal(options_for(folder), ErrorCode::folder_unusable), "is mounted read-only: mount it writable");
    }
}

// A compose file that names output.txt among its volumes, or a volume on a part of .anel.
BOOST_AUTO_TEST_CASE(a_data_folder_that_contains_a_mount_point_is_refused) {
    for (const std::string part : {"output.txt", ".anel", ".anel/journal", ".anel/checkpoint", ".anel/nodes"}) {
        const TestFolder folder;
        static_cast<void>(must_open(options_for(folder)));
        const auto at = folder.path() / part;
        if (!std::filesystem::exists(at)) {
            std::filesystem::create_directory(at);
        }
        const Mount mount{at, at};
        if (!mount.mounted()) {
            return;
        }
        has(refusal(options_for(folder), ErrorCode::folder_unusable),
            std::format("{} is a separate mount, but a ledger must be on one mount: mount the whole folder {} instead",
                        at.string(), folder.path().string()));
    }
    // The folder itself is one, as with every volume.
    const TestFolder folder;
    const Mount mount{folder.path(), folder.path()};
    static_cast<void>(must_open(options_for(folder)));
}

BOOST_AUTO_TEST_CASE(a_data_folder_that_contains_links_or_special_files_is_refused) {
    for (const std::string part : {"output.txt", "output.000001.txt", ".anel", ".anel/ledger", ".anel/journal/1",
                                   ".anel/nodes/3", ".anel/clients/eve.key"}) {
        const TestFolder folder;
        static_cast<void>(must_grant(*must_open(options_for(folder)), 0));
        const auto at = folder.path() / part;
        const auto elsewhere = folder.path() / "elsewhere";
        std::filesystem::create_directories(at.parent_path());
        if (std::filesystem::exists(at)) std::filesystem::rename(at, elsewhere);
        std::filesystem::create_symlink(elsewhere, at);
        has(refusal(options_for(folder), ErrorCode::folder_unusable),
            at.string() + " is a symbolic link, but a ledger");
        std::filesystem::remove(at);
        BOOST_REQUIRE(::mkfifo(at.c_str(), 0600) == 0);
        has(refusal(options_for(folder), ErrorCode::folder_unusable), at.string() + " is a special file, but a ledger");
    }
}

BOOST_AUTO_TEST_CASE(a_data_folder_on_a_full_disk_is_refused) {
    const TestFolder folder;
    const Mount mount{folder.path(), "size=64k"};
    if (mount.mounted()) {
        write(folder.path() / "hog", std::string(64 * 1024, 'x'));
        has(refusal(options_for(folder), ErrorCode::folder_unusable), "full disk");
    }
}

BOOST_AUTO_TEST_CASE(exhausted_inodes_and_quotas_are_not_reported_as_a_full_disk) {
    const TestFolder folder;
    const Mount mount{folder.path(), "size=4m,nr_inodes=40"};
    if (mount.mounted()) {
        auto ledger = must_open(options_for(folder));
        for (int number = 0; number < 40; ++number) {
            write(folder.path() / std::to_string(number), "");
        }
        has(ledger->grant({0}).error().message(), "no inodes are left");
        ledger.reset();
        std::filesystem::remove_all(folder.path() / ".anel");
        for (int number = 40; number < 80; ++number) {
            write(folder.path() / std::to_string(number), "");
        }
        has(refusal(options_for(folder), ErrorCode::folder_unusable), "is on a disk without free inodes");
    }
    const TestFolder other;
    const Intercept at_quota{failing(FileCall::reserve, EDQUOT)};
    auto ledger = must_open(options_for(other));
    has(ledger->grant({0}).error().message(), std::strerror(EDQUOT));
}

BOOST_AUTO_TEST_CASE(a_newly_formatted_file_system_counts_as_an_empty_backup_target) {
    const TestFolder folder;
    static_cast<void>(must_open(options_for(folder)));
    const TestFolder target;
    std::filesystem::create_directory(target.path() / "lost+found");
    const auto copied = backup(folder.path(), target.path());
    BOOST_TEST(copied.has_value(), (copied ? "" : copied.error().message()));
    const auto again = backup(folder.path(), target.path());
    BOOST_REQUIRE(!again);
    has(again.error().message(), "is not empty");
}

BOOST_AUTO_TEST_CASE(a_backup_fails_if_it_cannot_open_the_checksums) {
    const TestFolder folder;
    static_cast<void>(must_grant(*must_open(options_for(folder)), 0));
    std::filesystem::create_symlink("index", folder.path() / ".anel/index");  // not even root can open a loop
    const TestFolder target;
    const auto copied = backup(folder.path(), target.path());
    BOOST_REQUIRE(!copied);
    has(copied.error().message(), "cannot open " + (folder.path() / ".anel/index").string());
}

BOOST_AUTO_TEST_CASE(a_backup_fails_if_it_cannot_make_its_new_folder_durable) {
    const TestFolder folder;
    static_cast<void>(must_open(options_for(folder)));
    const TestFolder parent;
    BOOST_TEST(backup(folder.path(), parent.path() / "first/").has_value());
    const ArmedFailPoints armed{"sync ..=error:EIO"};
    const auto copied = backup(folder.path(), parent.path() / "second");
    BOOST_REQUIRE(!copied);
    BOOST_TEST((copied.error().code == ErrorCode::sync_failed));
}

BOOST_AUTO_TEST_CASE(a_disk_that_fills_up_never_leaves_a_round_half_decided) {
    const TestFolder folder;
    const Mount mount{folder.path(), "size=4m"};
    if (!mount.mounted()) {
        return;
    }
    auto ledger = must_open(options_for(folder));
    const auto grant = must_grant(*ledger, 0);
    std::string expected;
    std::uint64_t round = 1;
    while (true) {
        auto done = append(*ledger, grant.segment, make_round(round, "a", 30'000));
        if (!done) {
            BOOST_TEST((done.error().code == ErrorCode::disk_full), done.error().message());
            break;
        }
        expected += text_of(round, "a", 30'000);
        ++round;
    }
    BOOST_TEST(round > 30U);
    BOOST_TEST(folder.output() == expected);
    BOOST_TEST(ledger->segment_state(grant.segment)->decided.value == round - 1);
    // What was reserved can be made durable and read again.
    must_sync(*ledger, grant.segment, round - 1);
    auto again = must_open(options_for(folder));
    BOOST_TEST(again->read({0})->tip.round.value == round - 1);
}

BOOST_AUTO_TEST_CASE(a_data_folder_on_a_network_file_system_is_refused) {
    const TestFolder folder;
    const auto folders = DataFolder::open(folder.path(), Intent::run).value();
    for (const auto& [magic, name] : {std::pair{0x6969L, "nfs"},
                                      {0x65735546L, "fuse"},
                                      {0x01021997L, "9p"},
                                      {0x6a656a63L, "fakeowner"},
                                      {0xff534d42L, "cifs"}}) {
        const auto text = check_file_system_type(folders, magic).error_or(Error{}).message();
        has(text, name);
        has(text, "named volume");
    }
    BOOST_TEST(check_file_system_type(folders, 0x794c7630).has_value());  // overlayfs
}

BOOST_AUTO_TEST_CASE(a_missing_file_system_feature_is_reported) {
    const TestFolder folder;
    const Intercept without_fallocate{failing(FileCall::reserve, EOPNOTSUPP)};
    has(refusal(options_for(folder), ErrorCode::folder_unusable), "FALLOC_FL_KEEP_SIZE");
}

// Regression: nodes write different formats to the same ledger.
BOOST_AUTO_TEST_CASE(a_ledger_keeps_its_original_format_and_rotation_settings) {
    const TestFolder folder;
    auto options = options_for(folder);
    options.format = OutputFormat::jsonl;
    options.settings.retention.days = 7;
    static_cast<void>(must_open(options));
    const auto ledger = must_open(options_for(folder));
    BOOST_TEST((ledger->format() == OutputFormat::jsonl));
    BOOST_TEST(ledger->rotation().seconds == seconds_of_day);
}

BOOST_AUTO_TEST_CASE(a_higher_version_in_one_file_is_unsupported_and_a_lower_one_is_damage) {
    const auto check = [](const char* name, int header, char version, ErrorCode code) {
        BOOST_TEST_INFO_SCOPE(name);
        const TestFolder folder;
        {
            auto ledger = must_open(options_for(folder));
            must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
            must_checkpoint(*ledger, 1);
        }
        std::fstream{folder.path() / ".anel" / name}.seekp(header + 8).put(version);
        has(refusal(options_for(folder), code), name);
    };
    check("checkpoint/1", 0, 99, ErrorCode::unsupported);
    for (const auto* name : {"ledger", "journal/1"}) {
        check(name, 4096, 99, ErrorCode::unsupported);
        check(name, 4096, 8, ErrorCode::ledger_damaged);
    }
}

BOOST_AUTO_TEST_CASE(a_nonempty_output_is_adopted_only_on_request) {
    for (const std::string_view there : {"old lines\n", "no line feed"}) {
        const TestFolder folder;
        write(folder.path() / "output.txt", there);
        auto options = options_for(folder);
        has(refusal(options, ErrorCode::folder_unusable), "anel repair --adopt");
        BOOST_TEST(!std::filesystem::exists(folder.path() / ".anel"));
        options.adopt = true;
        auto ledger = must_open(options);
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        const std::string before = std::string{there} + (there.ends_with('\n') ? "" : "\n");
        BOOST_TEST(folder.output() == before + text_of(1));
        must_checkpoint(*ledger, 1);
        static_cast<void>(must_open(options_for(folder)));
    }
}

// Here, the output is edited, truncated or replaced.
BOOST_AUTO_TEST_CASE(external_changes_to_the_output_are_detected_at_startup) {
    const auto prepare = [](const TestFolder& folder) {
        auto ledger = must_open(options_for(folder));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_checkpoint(*ledger, 1);
    };
    const auto check = [&](const std::function<void(const std::filesystem::path&)>& hands, std::string_view part) {
        const TestFolder folder;
        prepare(folder);
        hands(folder.path() / "output.txt");
        const auto text = refusal(options_for(folder), ErrorCode::modified_externally);
        has(text, part);
        has(text, "anel repair");
    };
    check([](const auto& path) { std::filesystem::remove(path); }, "is missing");
    check([](const auto& path) { std::filesystem::resize_file(path, 10); }, "shortened");
    check(
        [](const auto& path) {
            std::filesystem::copy_file(path, path.string() + "2");
            std::filesystem::rename(path.string() + "2", path);
        },
        "replaced");
    check(
        [](const auto& path) {
            std::fstream file{path};
            file.put('!');
        },
        "changed");
}

BOOST_AUTO_TEST_CASE(a_missing_journal_is_not_mistaken_for_an_empty_one) {
    const TestFolder folder;
    {
        auto ledger = must_open(options_for(folder));
        const auto grant = must_grant(*ledger, 0);
        must_append(*ledger, grant.segment, make_round(1));
        must_checkpoint(*ledger, 1);
    }
    std::filesystem::remove(folder.path() / ".anel/journal/1");
    has(refusal(options_for(folder), ErrorCode::ledger_damaged), ".anel/journal/1 is missing");
}

BOOST_AUTO_TEST_CASE(two_processes_that_create_a_ledger_concurrently_end_up_sharing_one) {
    for (int turn = 0; turn < 20; ++turn) {
        const TestFolder folder;
        std::array<std::unique_ptr<FileLedger>, 3> ledgers;
        std::vector<std::thread> creators;
        for (std::uint64_t self = 0; self < 3; ++self) {
            creators.emplace_back([&, self] {
                if (auto ledger = FileLedger::open(options_for(folder))) {
                    ledgers[self] = std::move(*ledger);
                }
            });
        }
        for (auto& creator : creators) {
            creator.join();
        }
        for (const auto& ledger : ledgers) {
            BOOST_REQUIRE(ledger != nullptr);
            BOOST_TEST(ledger->id().value == ledgers[0]->id().value);
        }
    }
}

BOOST_AUTO_TEST_CASE(a_crash_at_any_point_while_creating_a_ledger_leaves_a_usable_folder) {
    // Without any name of ours, and with each that may already stand there.
    for (int made = 0; made < 4; ++made) {
        const TestFolder folder;
        const auto names = {".anel", ".anel/journal", ".anel/checkpoint"};
        for (auto name = names.begin(); name != names.begin() + std::min(made, 3); ++name) {
            std::filesystem::create_directory(folder.path() / *name);
        }
        auto ledger = must_open(options_for(folder));
        must_append(*ledger, must_grant(*ledger, 0).segment, make_round(1));
    }
}

BOOST_AUTO_TEST_SUITE_END()
