// Writes msgpack for the client, feed and ring protocols. This header depends on msgpack-c, so include it only in the
// encoders of those protocols.
#pragma once

#include <msgpack/pack.hpp>
#include <string_view>
#include <utility>
#include <vector>

#include "anel/strong.hpp"
#include "common/base/blob.hpp"

namespace anel {

/// The output buffer for msgpack::packer.
struct ByteSink {
    Bytes bytes;
    /// With insert(), libstdc++ 16 would move the earlier bytes one by one whenever the vector grows.
    void write(const char* data, std::size_t size) { bytes.append_range(as_bytes({data, size})); }
};
using Packer = msgpack::packer<ByteSink>;

/// Bytes that need not be UTF-8.
struct Binary {
    std::string_view bytes;
};
/// A number that may be negative.
struct Signed {
    std::int64_t value;
};
/// The start of an array whose elements are written separately.
struct ArrayHeader {
    std::uint32_t elements;
};
/// Encoded as a msgpack map, with the entries in order.
using NamedNumbers = std::vector<std::pair<std::string_view, std::uint64_t>>;

// There is one put() overload for each field type.
inline void put(Packer& packer, std::uint64_t number) { packer.pack_uint64(number); }
inline void put(Packer& packer, Signed number) { packer.pack_int64(number.value); }
inline void put(Packer& packer, ArrayHeader array) { packer.pack_array(array.elements); }
template <class Tag>
void put(Packer& packer, Strong<Tag> number) {
    packer.pack_uint64(number.value);
}
inline void put(Packer& packer, std::string_view text) {
    packer.pack_str(static_cast<std::uint32_t>(text.size()));
    packer.pack_str_body(text.data(), static_cast<std::uint32_t>(text.size()));
}
inline void put(Packer& packer, Binary field) {
    packer.pack_bin(static_cast<std::uint32_t>(field.bytes.size()));
    packer.pack_bin_body(field.bytes.data(), static_cast<std::uint32_t>(field.bytes.size()));
}
inline void put(Packer& packer, const NamedNumbers& map) {
    packer.pack_map(static_cast<std::uint32_t>(map.size()));
    for (const auto& [name, number] : map) {
        put(packer, name);
        put(packer, number);
    }
}
template <class Element>
void put(Packer& packer, const std::vector<Element>& list) {
    packer.pack_array(static_cast<std::uint32_t>(list.size()));
    for (const auto& element : list) put(packer, element);
}

/// Encodes a client protocol or feed protocol message.
template <class... Fields>
void put_message(Packer& packer, std::uint64_t version, std::string_view kind, const Fields&... fields) {
    packer.pack_array(2 + sizeof...(fields));
    put(packer, version);
    put(packer, kind);
    (put(packer, fields), ...);
}
template <class... Fields>
Bytes message(std::uint64_t version, std::string_view kind, const Fields&... fields) {
    ByteSink sink;
    sink.bytes.reserve(128);
    Packer packer{sink};
    put_message(packer, version, kind, fields...);
    return std::move(sink.bytes);
}

}  // namespace anel
