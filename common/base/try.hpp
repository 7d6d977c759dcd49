// Error propagation. This is separate from result.hpp so that the macro is not exposed to library users.
#pragma once

#include "common/base/result.hpp"

namespace anel {

template <class T, class E>
[[nodiscard]] std::unexpected<E> forward_error(std::expected<T, E>& failed) {
    return std::unexpected<E>{std::move(failed.error())};
}

template <class T, class E>
T value_of(std::expected<T, E>& found) {
    if constexpr (!std::is_void_v<T>) return std::move(*found);
}

/// Yields the value of a Result, or returns its error from the calling function, like `try` in Zig and `?` in Rust:
///
///     const auto slots = ANEL_TRY(segment.slots());
///
/// This relies on statement expressions, a GCC and Clang extension.
#define ANEL_TRY(...)                                  \
    __extension__({                                    \
        auto tried = (__VA_ARGS__);                    \
        if (!tried) return anel::forward_error(tried); \
        anel::value_of(tried);                         \
    })

}  // namespace anel
