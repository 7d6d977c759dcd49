// An independent parser for the classic output format, written from its specification (docs/internals/design.md, section 8).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "anel/ids.hpp"

namespace anel::simulation {

struct PrintedMessage {
    NodeId node;
    std::string payload;
};

/// Parses the messages in one round's text. Throws Violation if the text does not match the specification.
[[nodiscard]] std::vector<PrintedMessage> read_classic(std::string_view text);

}  // namespace anel::simulation
