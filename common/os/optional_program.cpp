#include "common/os/optional_program.hpp"

#include <sys/prctl.h>
#include <unistd.h>

#include <cerrno>
#include <cstdlib>
#include <cstring>
#include <format>

namespace anel {
namespace {

/// Programs of different versions must agree on this name.
constexpr auto caller_version_variable = "ANEL_CALLER_VERSION";
constexpr auto how_to_get_programs =
    "run ./dev build in your clone, rebuild the Compose demo with ANEL_BUILD_PROGRAMS=all, or install the complete "
    "package";

}  // namespace

std::filesystem::path program_folder() {
    std::error_code error;
    return std::filesystem::read_symlink("/proc/self/exe", error).parent_path();
}

Error exec_optional_program(const std::string& name, const std::string& version, char** argv) {
    const auto folder = program_folder();
    // Without a folder, execv() would look in the working directory.
    if (folder.empty()) return {ErrorCode::bad_configuration, "cannot locate the program " + name, "mount /proc"};
    const auto program = folder / name;
    ::setenv(caller_version_variable, version.c_str(), 1);
    ::execv(program.c_str(), argv);
    const int error = errno;
    const auto why = error == ENOENT ? "is missing" : std::format("cannot be run ({})", std::strerror(error));
    return {ErrorCode::bad_configuration,
            std::format("this needs the optional program {}, which {}", program.string(), why), how_to_get_programs};
}

Result<void> accept_caller(const char* caller, const std::string& name, const std::string& version) {
    const char* value = std::getenv(caller_version_variable);
    if (value == nullptr) return {};
    const std::string caller_version = value;
    ::unsetenv(caller_version_variable);
    ::prctl(PR_SET_NAME, caller);
    if (caller_version == version) return {};
    return failure(ErrorCode::bad_configuration,
                   std::format("this needs the optional program {}, which has version {} instead of {}",
                               (program_folder() / name).string(), version, caller_version),
                   how_to_get_programs);
}

}  // namespace anel
