// The entry point of every unit test program. A path after `--`, such as tests/store/repair/, limits the run to the test
// cases in that file, or directly in that folder. This lets several folders share a program, which saves build time.
#define BOOST_TEST_MODULE anel
#define BOOST_TEST_NO_MAIN
#define BOOST_TEST_ALTERNATIVE_INIT_API
#include <boost/test/tree/traverse.hpp>
#include <boost/test/tree/visitor.hpp>
#include <boost/test/unit_test.hpp>
#include <string_view>

namespace {

using namespace boost::unit_test;

/// Removes the test cases that are defined outside a path, and the suites that this leaves empty.
class KeepOnly final : public test_tree_visitor {
public:
    explicit KeepOnly(std::string_view path) : path_{path} {}
    void visit(const test_case& one) override { remove_if_outside(one); }
    void test_suite_finish(const test_suite& suite) override {
        if (suite.size() == 0 && suite.p_parent_id != INV_TEST_UNIT_ID) remove_if_outside(suite);
    }

private:
    void remove_if_outside(const test_unit& unit) const {
        const std::string_view file{unit.p_file_name.begin(), unit.p_file_name.size()};
        const auto begin = file.find(path_);
        if (begin == std::string_view::npos || file.substr(begin + path_.size()).contains('/'))
            framework::get<test_suite>(unit.p_parent_id).remove(unit.p_id);
    }
    std::string_view path_;
};

bool init() {
    auto& all = framework::master_test_suite();
    if (all.argc > 1) {
        KeepOnly filter{all.argv[1]};
        traverse_test_tree(all, filter, true);
    }
    return init_unit_test();
}

}  // namespace

int main(int argc, char* argv[]) { return unit_test_main(&init, argc, argv); }
