// The output buffer for a feed response that carries messages. Include this only in the feed protocol's encoders.
#pragma once

#include <algorithm>

#include "common/protocol/msgpack/msgpack_writer.hpp"
#include "common/reading/source.hpp"

namespace anel {

/// Returns a sink with room for the batch's text, so that it is copied only once.
[[nodiscard]] inline ByteSink sink_for(const ReadBatch& batch) {
    constexpr std::size_t head_bytes = 128;
    ByteSink sink;
    sink.bytes.reserve(std::ranges::fold_left(batch.rounds, head_bytes, [](std::size_t bytes, const RoundText& round) {
        return bytes + head_bytes + round.text.size();
    }));
    return sink;
}

}  // namespace anel
