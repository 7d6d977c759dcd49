// The two users as whom a privileged command acts (privilege.hpp).
#pragma once

namespace anel {

enum class User {
    owner,   ///< owns the data folder
    caller,  ///< ran the command, and named its other files
};

}  // namespace anel
