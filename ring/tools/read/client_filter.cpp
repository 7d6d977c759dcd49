#include "ring/tools/read/client_filter.hpp"

#include <fnmatch.h>

namespace anel::command {

bool ClientFilter::passes(const ParsedMessage& message) {
    if (passes_all()) return true;
    if (!message.client) return false;
    if (message.client->client_id != last_id_) {
        last_id_ = message.client->client_id;
        last_passed_ = last_id_ == pattern_ || ::fnmatch(pattern_.c_str(), last_id_.c_str(), 0) == 0;
    }
    return last_passed_;
}

}  // namespace anel::command
