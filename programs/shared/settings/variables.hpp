// Reads the ANEL_ environment variables and detects unknown ones.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace anel {

/// Maps variable names, such as ANEL_DATA, to values.
using Variables = std::map<std::string, std::string>;

/// Returns this process's environment, without empty variables and the Service addresses that Kubernetes injects.
[[nodiscard]] Variables own_variables();

/// Returns a warning for each unknown ANEL_ variable, suggesting the closest known name.
/// @param near_only  report only names within two edits of a variable that `anel` reads
[[nodiscard]] std::vector<std::string> unknown_variables(const Variables& variables, bool near_only = false);

}  // namespace anel
