#include "ring/node/backend/backends.hpp"

namespace anel {

std::unique_ptr<Backend> make_backend(const Settings& settings) {
    return settings.ledger.empty() ? make_folder_backend(settings) : make_replicated_backend(settings);
}

}  // namespace anel
