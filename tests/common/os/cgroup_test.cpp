// Reading a container's memory limit from its cgroup files.
#include "common/os/cgroup.hpp"

#include <boost/test/unit_test.hpp>
#include <fstream>

#include "tests/support/temporary_folder.hpp"

BOOST_AUTO_TEST_SUITE(cgroups)

namespace {

struct Container {
    void write(const std::string& name, const std::string& text) const {
        std::filesystem::create_directories((top.path() / name).parent_path());
        std::ofstream{top.path() / name} << text << '\n';
    }
    [[nodiscard]] std::uint64_t limit() const { return anel::cgroup_memory_limit(top.path()).value_or(0); }

    anel::testing::TemporaryFolder top{"cgroup"};
};

}  // namespace

BOOST_FIXTURE_TEST_CASE(the_lowest_memory_limit_among_the_ancestors_applies_in_cgroup_v2, Container) {
    write("proc/self/cgroup", "0::/pod/node");
    write("sys/fs/cgroup/pod/node/memory.max", "max");
    BOOST_TEST(limit() == 0U);
    write("sys/fs/cgroup/pod/memory.max", "268435456");
    BOOST_TEST(limit() == 268435456U);
}

BOOST_FIXTURE_TEST_CASE(the_memory_limit_is_found_in_a_partly_mounted_cgroup_v1_tree, Container) {
    write("proc/self/cgroup", "5:cpu:/other\n4:memory:/docker/4f2a");
    write("sys/fs/cgroup/memory/memory.limit_in_bytes", "268435456");
    BOOST_TEST(limit() == 268435456U);
}

BOOST_AUTO_TEST_SUITE_END()
