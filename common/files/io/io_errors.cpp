#include "common/files/io/io_errors.hpp"

#include <cerrno>
#include <cstring>
#include <format>

#include "common/files/users/permission_scope.hpp"

namespace anel {

std::unexpected<Error> io_failure(std::string_view what, int error) {
    const auto code = error == ENOSPC || error == EDQUOT ? ErrorCode::disk_full : ErrorCode::io_failed;
    const char* why = error == ELOOP && refuses_links() ? "it is a symbolic link, which root does not follow here"
                                                        : std::strerror(error);
    return std::unexpected{Error{code, std::format("cannot {}: {}", what, why), {}, error}};
}

std::unexpected<Error> sync_failure(std::string_view what, int error) {
    return failure(ErrorCode::sync_failed,
                   std::format("cannot sync {} to disk: {}; recent writes may be lost", what, std::strerror(error)));
}

std::unexpected<Error> not_stored(std::string_view what) {
    return failure(ErrorCode::sync_failed,
                   std::format("part of {} is missing from the disk, although its sync succeeded", what),
                   "check the disk and restart; if the error recurs, unmount and remount the volume first");
}

std::string reason_of(const Error& error) {
    return error.error_number != 0 ? std::strerror(error.error_number) : error.cause;
}

bool lacks_links(const Error& error) {
    const int number = error.error_number;
    return number == EPERM || number == EOPNOTSUPP || number == ENOSYS || number == EXDEV;
}

}  // namespace anel
