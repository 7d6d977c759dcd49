#include "ring/ledger/disk/freeing.hpp"

#include <algorithm>

namespace anel {

void Freeing::take(std::vector<Descriptor> removed) {
    for (auto& fd : removed) {
        waiting_.push_back({.fd = std::move(fd)});
    }
}

void Freeing::step(FileSystem& files) {
    if (waiting_.empty()) return;
    auto& file = waiting_.front();
    if (!file.alone) {
        const auto status = files.has_alone(file.fd.get()) ? status_at(file.fd.get(), "") : std::nullopt;
        file.alone = status && status->names == 0;
        file.bytes = status ? static_cast<off_t>(status->bytes) : 0;
    }
    if (file.alone) {
        file.bytes = std::max<off_t>(file.bytes - step_bytes, 0);
        if (files.shorten(file.fd.get(), file.bytes) == 0 && file.bytes > 0) return;
    } else if (++file.tries < tries_max) {
        return;
    }
    waiting_.pop_front();
}

}  // namespace anel
