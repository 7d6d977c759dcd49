// Takes the place of check_ledger.cpp in a build without NATS.
#include "programs/anel/doctor/checks.hpp"
#include "store/replication/engine_address.hpp"

namespace anel::command::doctor {

Finding check_ledger(const Settings& settings) {
    return {Level::fail, "ledger", hide_passwords(settings.ledger), built_without_nats().message()};
}

}  // namespace anel::command::doctor
