// The variables that begin with ANEL_, and those of them that mean nothing.
#pragma once

#include <map>
#include <string>
#include <vector>

namespace anel {

/// Values by the names of their variables, such as ANEL_DATA.
using Variables = std::map<std::string, std::string>;

/// The environment of this process. An empty variable counts as not set, and so does one in which Kubernetes names the
/// address of a Service.
[[nodiscard]] Variables own_variables();

/// A line for each variable that begins with ANEL_ and that no program of ours reads. It names the nearest known one.
/// @param near_only  only those that differ from one of the variables of `anel` by two letters at most
[[nodiscard]] std::vector<std::string> unknown_variables(const Variables& variables, bool near_only = false);

}  // namespace anel
