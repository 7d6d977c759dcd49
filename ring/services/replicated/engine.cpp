#include "ring/services/replicated/engine.hpp"

#include <algorithm>
#include <array>

#include "common/assert.hpp"
#include "ring/services/replicated/nats/nats.hpp"

namespace anel {
namespace {

struct EngineKind {
    std::string_view scheme;
    decltype(&check_servers) check;
    decltype(&open_engine) open;
};

/// Another engine needs a folder beside nats/, and a line here.
constexpr std::array engines{
    EngineKind{"nats", check_nats_servers, open_nats},
    EngineKind{"tls", check_nats_servers, open_nats},
};

auto find_engine(const EngineAddress& address) {
    return std::find_if(engines.begin(), engines.end(),
                        [&](const auto& kind) { return kind.scheme == address.scheme; });
}

const EngineKind& engine_of(const EngineAddress& address) {
    ANEL_ASSERT(has_engine(address));
    return *find_engine(address);
}

}  // namespace

bool has_engine(const EngineAddress& address) { return find_engine(address) != engines.end(); }

Result<ServersFound> check_servers(const EngineAddress& address) { return engine_of(address).check(address); }

Result<Engine> open_engine(const EngineAddress& address, const std::optional<LogStart>& new_log, OutputFormat format) {
    return engine_of(address).open(address, new_log, format);
}

}  // namespace anel
