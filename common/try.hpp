// Passes errors on to the caller. It is not a part of result.hpp, because users of the library get no macros.
#pragma once

#include "common/result.hpp"

namespace anel {

template <class T, class E>
[[nodiscard]] tl::unexpected<E> forward_error(tl::expected<T, E>& failed) {
    return tl::unexpected<E>{std::move(failed.error())};
}

template <class T, class E>
T value_of(tl::expected<T, E>& found) {
    if constexpr (!std::is_void_v<T>) return std::move(*found);
}

/// Yields the value of a Result, or returns its error from the calling function, like `try` in Zig and `?` in Rust:
///
///     const auto slots = ANEL_TRY(segment.slots());
///
/// A third of the ledger's lines would pass errors on without it. It needs the statement expressions of GCC or Clang.
#define ANEL_TRY(...)                                  \
    __extension__({                                    \
        auto tried = (__VA_ARGS__);                    \
        if (!tried) return anel::forward_error(tried); \
        anel::value_of(tried);                         \
    })

}  // namespace anel
