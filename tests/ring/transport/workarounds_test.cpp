// What our programs put in the place of the C library's functions. heartbeats_test.py has the rest.
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include <boost/test/unit_test.hpp>

BOOST_AUTO_TEST_SUITE(workarounds)

BOOST_AUTO_TEST_CASE(the_cached_pid_is_right_on_both_sides_of_a_fork) {
    const auto is_right = [] { return ::getpid() == ::syscall(SYS_getpid); };
    BOOST_TEST(is_right());
    const pid_t child = ::fork();
    if (child == 0) ::syscall(SYS_exit_group, is_right() ? 0 : 1);
    int status = -1;
    BOOST_TEST(::waitpid(child, &status, 0) == child);
    BOOST_TEST(status == 0);
    BOOST_TEST(is_right());
}

BOOST_AUTO_TEST_SUITE_END()
