// The wire format of the feed's `search` request. Only feed_protocol.cpp needs this header.
#pragma once

#include "common/protocol/feed_protocol.hpp"
#include "common/protocol/msgpack/field_reader.hpp"

namespace anel {

[[nodiscard]] Bytes encode_search(const FeedSearch& search);
/// Reads and validates the fields that follow the cursor.
/// Fails with `malformed`.
/// @param fields  9, 11 with `follow` and `rows`, or 12 with `where`
Result<FeedSearch> read_search(FieldReader& reader, const Cursor& cursor, std::size_t fields);

}  // namespace anel
