// Runs the programs that contain the optional features. `anel` and `aneld` replace themselves with such a program, so
// the process keeps its id, arguments and descriptors, and systemd and signals see no difference.
#pragma once

#include <filesystem>
#include <string>

#include "common/base/result.hpp"

namespace anel {

/// Returns the folder that contains the running executable, or an empty path if it is unknown.
[[nodiscard]] std::filesystem::path program_folder();

/// Executes the program `name` from program_folder(). It never searches PATH, because root runs our commands. Call this
/// before the process starts a thread or changes its permissions.
/// @param version  the caller's version and commit, which the program checks with accept_caller()
/// @return only if the program is missing or cannot be executed: a `bad_configuration` that says how to get it
[[nodiscard]] Error exec_optional_program(const std::string& name, const std::string& version, char** argv);

/// An optional program calls this first. Gives the process the name of `caller` again, as `ps` and `pkill` see it.
/// Fails with `bad_configuration` if the caller has another version or commit. Does nothing if a user ran the program.
Result<void> accept_caller(const char* caller, const std::string& name, const std::string& version);

}  // namespace anel
