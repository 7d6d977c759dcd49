#include "ring/core/version.hpp"

namespace anel {

const Build& this_build() {
    static const Build build{ANEL_VERSION, ANEL_COMMIT, {ring_protocol_version}};
    return build;
}

}  // namespace anel
