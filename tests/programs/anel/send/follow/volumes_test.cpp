// The sender must not silently skip a log that is on a cloned volume, or in a folder that cannot be read.
#include <linux/capability.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <map>

#include "tests/programs/anel/send/follow/numbered_log.hpp"

using namespace anel;
using namespace anel::testing;
using namespace std::chrono_literals;

namespace {

/// Modifies each successful statx() result, and returns an errno or 0.
std::function<int(struct statx&)> statx_hook;

struct Volumes : NumberedLog {
    std::map<std::uint64_t, std::uint32_t> devices;  ///< the simulated device of each clone, by real inode
    int calls_until_error = 0;

    Volumes() {
        enforce_permissions(true);
        statx_hook = [this](struct statx& status) {
            if (const auto clone = devices.find(status.stx_ino); clone != devices.end()) {
                status.stx_dev_minor = clone->second;
                status.stx_ino = 12;
                status.stx_btime = {};
                status.stx_mask |= STATX_BTIME;
            }
            return --calls_until_error == 0 ? EIO : 0;
        };
    }
    ~Volumes() {
        statx_hook = nullptr;
        enforce_permissions(false);
    }

    /// Without its effective capabilities, even root is subject to file permissions.
    static void enforce_permissions(bool enforce) {
        __user_cap_header_struct header{_LINUX_CAPABILITY_VERSION_3, 0};
        std::array<__user_cap_data_struct, 2> sets{};
        ::syscall(SYS_capget, &header, sets.data());
        for (auto& set : sets) set.effective = enforce ? 0 : set.permitted;
        ::syscall(SYS_capset, &header, sets.data());
    }
    /// Gives the file this device number, and the same inode number and birth time as all other clones.
    void mount_clone(const std::string& name, std::uint32_t device) {
        if (!has(name)) append(name, "");
        struct stat status{};
        BOOST_REQUIRE(::stat(path(name).c_str(), &status) == 0);
        devices[status.st_ino] = device;
    }
    void begin_with_two_clones() {
        mount_clone("a/app.log", 1);
        mount_clone("b/app.log", 2);
        append("a/app.log", lines(3));
        begin({"*/app.log"}, "b/app.log");
    }
    void set_mode(const std::string& name, mode_t mode) { BOOST_REQUIRE(::chmod(path(name).c_str(), mode) == 0); }
    void stop_with_error(const std::string& text) {
        const auto error = stop();
        BOOST_CHECK_MESSAGE(error.find(text) != error.npos, "the error is: " << error);
    }
};

}  // namespace

extern "C" int __real_statx(int folder, const char* path, int flags, unsigned mask, struct statx* status);
extern "C" int __wrap_statx(int folder, const char* path, int flags, unsigned mask, struct statx* status) {
    if (__real_statx(folder, path, flags, mask, status) != 0) return -1;
    errno = statx_hook ? statx_hook(*status) : 0;
    return errno == 0 ? 0 : -1;
}

BOOST_FIXTURE_TEST_SUITE(volumes, Volumes)

BOOST_AUTO_TEST_CASE(logs_on_cloned_volumes_keep_their_positions_when_device_numbers_change) {
    begin_with_two_clones();
    end();
    mount_clone("a/app.log", 2);
    mount_clone("b/app.log", 1);
    for (const auto* name : {"a/app.log", "b/app.log"}) append(name, lines(1));
    end();
    for (const std::string name : {"a/app.log", "b/app.log"}) {
        append(name, lines(1));
        rename(name, name + ".1");
    }
    end();
}

BOOST_AUTO_TEST_CASE(a_log_on_a_newly_cloned_volume_is_sent_from_its_start) {
    open_files_max = 2;
    begin_with_two_clones();
    mount_clone("c/app.log", 3);
    append("c/app.log", lines(1));
    end();
    remove("b/app.log");
    end(1);
    BOOST_TEST(count_warnings("b/app.log was deleted") == 1U);
}

BOOST_AUTO_TEST_CASE(a_cloned_volume_does_not_inherit_the_position_of_an_unavailable_one) {
    begin_with_two_clones();
    stop();
    set_mode("a", 0);
    mount_clone("c/app.log", 3);
    append("c/app.log", lines(1));
    start();
    stop_with_error("a: Permission denied");
    set_mode("a", 0700);
    end();
    mount_clone("d/app.log", 4);
    append("d/app.log", lines(1));
    start({"a/app.log", "d/app.log"});
    end();
}

BOOST_AUTO_TEST_CASE(a_volume_may_move_to_another_mount_point) {
    begin_with_two_clones();
    stop();
    rename("a", "c");
    mount_clone("c/app.log", 3);
    append("c/app.log", lines(1));
    end();
}

BOOST_AUTO_TEST_CASE(an_inaccessible_folder_is_an_error_at_any_depth) {
    append("pods/shop/web/0.log", "a line\n");
    create_directory(path("links"));
    create_directory_symlink(path("pods/shop/web"), path("links/web"));
    for (const auto* pattern : {"pods/*/*/*.log", "*/*/web/0.log", "**/*.log", "links/*/0.log"}) {
        for (const auto* folder : {"pods", "pods/shop", "pods/shop/web"}) {
            for (const mode_t mode : {0U, 0400U}) {
                BOOST_TEST_INFO_SCOPE(pattern << ", " << folder << ", " << mode);
                set_mode(folder, mode);
                warning_text.clear();
                start({pattern});
                run();
                stop_with_error("Permission denied");
                BOOST_TEST(count_warnings("Permission denied; trying again") > 0U);
                BOOST_TEST(count_warnings("does not exist") == 0U);
                set_mode(folder, 0700);
            }
        }
    }
    expect("a line\n");
    end();
}

BOOST_AUTO_TEST_CASE(a_file_below_an_inaccessible_folder_does_not_count_as_deleted) {
    begin({"*/*/*.log"}, "shop/web/0.log");
    append("shop/web/0.log", "partial");
    set_mode("shop", 0);
    run();
    pass_time(1h);
    run();
    stop_with_error("shop: Permission denied");
    start();
    stop_with_error("shop: Permission denied");
    set_mode("shop", 0700);
    append("shop/web/0.log", " line\n");
    expect("partial line\n");
    end();
}

BOOST_AUTO_TEST_CASE(a_possible_loss_is_reported_if_an_inaccessible_folder_is_deleted) {
    append("deleted/web/0.log", "never read\n");
    append("repaired/web/0.log", lines(1));
    for (const auto* folder : {"deleted", "repaired"}) set_mode(folder, 0);
    start({"*/*/*.log"});
    for (const auto* folder : {"deleted", "repaired"}) set_mode(folder, 0700);
    remove_all(path("deleted"));
    end(1);
}

BOOST_AUTO_TEST_CASE(the_restart_at_option_fails_if_a_folder_cannot_be_listed) {
    for (const auto* name : {"a/app.log", "b/app.log"}) append(name, lines(2));
    set_mode("b", 0);
    options.follow = {path("*/app.log")};
    command::SendState state{.skip_lines = 1};
    BOOST_TEST(error_text(open_follower(options, state, {})).find("b: Permission denied") != std::string::npos);
    set_mode("b", 0700);
}

BOOST_AUTO_TEST_CASE(a_single_failed_stat_only_delays_a_file) {
    append("app.log", lines(2));
    for (int call = 1; call <= 12; ++call) {
        BOOST_TEST_INFO_SCOPE("call " << call);
        journal.clear();
        ledger.clear();
        calls_until_error = call;
        start({"app.log"});
        run(20s);
        end();
    }
}

BOOST_AUTO_TEST_SUITE_END()
