// Prints to standard error.
#pragma once

#include <cstdio>
#include <format>
#include <print>

namespace anel {

/// Like std::print(stderr, ...), but in a single write, so that the lines of several processes do not mix. std::print
/// writes to an unbuffered stream in pieces of 256 bytes, and terminates the program if two of them fail.
/// Throws std::system_error if the write fails.
template <class... Args>
void print_error(std::format_string<Args...> format, Args&&... args) {
    std::vprint_unicode_buffered(stderr, format.get(), std::make_format_args(args...));
}

}  // namespace anel
