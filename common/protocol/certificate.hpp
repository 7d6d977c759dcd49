// Key files for clients and nodes. The format is compatible with CZMQ's `zcert` and pyzmq's `zmq.auth`.
//
//     metadata
//         ids = "alice, alice/*"
//     curve
//         public-key = "Yne@$w-vo<fVvi]a<NY6T1ed:M$fCG*[IaLV{hID"
//         secret-key = "D:)Q[IlAW!ahhC2ac:9*A}h:p?([4%wOTJ%JR%cs"
#pragma once

#include <cstdint>
#include <filesystem>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "common/base/result.hpp"

namespace anel {

/// The lowest allowed rate limit, in bytes per second. At this rate, a full batch takes five seconds, which stays below
/// the client libraries' eight-second failover timeout.
inline constexpr std::uint64_t rate_min = 50'000;

/// Each 32-byte key is encoded as 40 characters of Z85.
struct Certificate {
    std::string public_key{};
    std::string secret_key{};  ///< empty if the file contains only the public key
    std::map<std::string, std::string> metadata{};
    friend bool operator==(const Certificate&, const Certificate&) = default;
};

[[nodiscard]] bool is_key(std::string_view text);

/// Parses the contents of a key file. Syntax errors include the line number.
/// Fails with `malformed`.
Result<Certificate> parse_certificate(std::string_view text);
/// Reads and parses a key file. Errors include the file name.
/// Fails with `io_failed` if the file is unreadable, or with `malformed`.
Result<Certificate> read_certificate(const std::filesystem::path& file);
/// Like parse_certificate(), but errors include the name of the file that the text is from.
Result<Certificate> parse_key_file(std::string_view text, const std::filesystem::path& file);
/// Serializes a certificate. Metadata values must not contain quotes or newlines.
[[nodiscard]] std::string text_of(const Certificate& certificate);

/// A valid name consists of 1 to 40 letters, digits or characters from "._-", and starts with a letter or digit. Such a
/// name is safe to use as a file name, and short enough to be the prefix of a client id.
[[nodiscard]] bool is_client_name(std::string_view name);

/// The permissions that a certificate grants to a client.
struct ClientRights {
    std::vector<std::string> ids{};  ///< allowed client ids; "alice/*" matches any id that starts with "alice/"
    bool push = true;
    bool read = true;        ///< may read from the nodes' feeds
    std::uint64_t rate = 0;  ///< rate limit per node in bytes per second, or 0 for unlimited

    [[nodiscard]] bool may_use(std::string_view client_id) const;
};
/// Parses the `ids`, `rights` and `rate` metadata. By default, a client may both push and read, and its client id must
/// be NAME or start with "NAME/".
/// Fails with `malformed` if one of the values is invalid.
/// @param name  the client's name, which is also the name of its key file
Result<ClientRights> rights_of(const Certificate& certificate, std::string_view name);

}  // namespace anel
