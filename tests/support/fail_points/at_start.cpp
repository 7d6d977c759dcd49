// Arms the fail points listed in ANEL_FAIL_POINTS before the node's main() starts.
#include <cstdlib>

#include "common/base/print_error.hpp"
#include "tests/support/fail_points/fail_points.hpp"

namespace {

[[maybe_unused]] const bool armed = [] {
    const char* text = std::getenv("ANEL_FAIL_POINTS");
    if (const auto done = anel::fail_points::arm(text == nullptr ? "" : text); !done) {
        anel::print_error("failing_aneld: {}\n", done.error().message());
        std::_Exit(2);
    }
    return true;
}();

}  // namespace
