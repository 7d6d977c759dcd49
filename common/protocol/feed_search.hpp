// The wire format of the feed's `search` request. Only feed_protocol.cpp needs this header.
#pragma once

#include "common/protocol/feed_protocol.hpp"
#include "common/protocol/msgpack/field_reader.hpp"

namespace anel {

[[nodiscard]] Bytes encode_search(const FeedSearch& search);
/// Reads and validates the fields that follow the cursor.
/// Fails with `malformed`.
/// @param has_options  the request ends with `follow` and `rows`
[[nodiscard]] Result<FeedSearch> read_search(FieldReader& reader, const Cursor& cursor, bool has_options);

}  // namespace anel
