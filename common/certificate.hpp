// The files that hold the keys of clients and nodes. They have the format of CZMQ's `zcert` and of `zmq.auth` in pyzmq,
// so those tools can make and read them, too.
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

#include "common/result.hpp"

namespace anel {

/// Keys are in Z85: 40 characters for 32 bytes.
struct Certificate {
    std::string public_key{};
    std::string secret_key{};  ///< empty if the file has only the public half
    std::map<std::string, std::string> metadata{};
    friend bool operator==(const Certificate&, const Certificate&) = default;
};

[[nodiscard]] bool is_key(std::string_view text);

/// The error names the line, and says what is allowed there.
[[nodiscard]] Result<Certificate> parse_certificate(std::string_view text);
/// Like parse_certificate(), for a file. The error names the file.
[[nodiscard]] Result<Certificate> read_certificate(const std::filesystem::path& file);
/// The text of a file. The metadata values must not contain quotes or line feeds.
[[nodiscard]] std::string text_of(const Certificate& certificate);

/// 1 to 40 letters, digits and any of "._-", the first one a letter or a digit. Such a name is a valid file name, and
/// leaves room for a suffix in a client id.
[[nodiscard]] bool is_client_name(std::string_view name);

/// What a client with a certificate may do.
struct ClientRights {
    std::vector<std::string> ids{};  ///< client ids that it may use; "alice/*" stands for all that begin with "alice/"
    bool push = true;
    bool read = true;        ///< the output, from the feeds of nodes
    std::uint64_t rate = 0;  ///< bytes a second that it may push at each node; 0: no limit

    [[nodiscard]] bool may_use(std::string_view client_id) const;
};
/// Reads `ids`, `rights` and `rate` of the metadata. Without `ids` the client may use its name and any id that begins
/// with "NAME/"; without `rights` the client has both.
/// @param name  the client's name, which is also the name of its file
[[nodiscard]] Result<ClientRights> rights_of(const Certificate& certificate, std::string_view name);

}  // namespace anel
