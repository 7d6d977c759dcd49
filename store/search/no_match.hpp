// Explains a search without matches, from a sample of its newest messages.
#pragma once

#include <string>

#include "common/reading/matches.hpp"
#include "common/reading/source.hpp"

namespace anel {

class FolderReader;

/// Where the user types the condition that a hint suggests.
enum class TypedIn { shell, page };

/// Returns one line, or nothing if the conditions look right or the sample cannot be read.
/// @param kept  from the log's oldest message to the last one that was searched
[[nodiscard]] std::string why_no_match(const FilterOptions& filter, SequenceRange kept, FolderReader& reader,
                                       TypedIn typed_in = TypedIn::shell);
[[nodiscard]] std::string why_no_match(const FilterOptions& filter, SequenceRange kept, MessageSource& source);

}  // namespace anel
