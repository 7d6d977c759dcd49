#include "common/msgpack/later_fields.hpp"

#include <msgpack.hpp>

namespace anel {

std::optional<BytesView> skip_values(BytesView bytes, std::uint32_t count) {
    const auto text = as_text(bytes);
    std::size_t offset = 0;
    msgpack::null_visitor ignored;
    for (std::uint32_t index = 0; index < count; ++index) {
        if (!msgpack::parse(text.data(), text.size(), offset, ignored)) return std::nullopt;
    }
    return bytes.subspan(offset);
}

bool are_whole_values(BytesView bytes, std::uint32_t count) {
    const auto rest = skip_values(bytes, count);
    return rest && rest->empty();
}

}  // namespace anel
