// A small file whose existence records a fact. Only the code that owns a fact knows the file's name.
#pragma once

#include <string_view>

#include "common/files/io/durable_file.hpp"

namespace anel {

/// All functions can fail with `io_failed`. put() and remove() are durable and idempotent, and can also fail with
/// `disk_full` or `sync_failed`.
struct Marker {
    const Folder& folder;
    const char* name;

    Result<bool> exists() const { return folder.valid() ? folder.has(name) : false; }

    Result<bool> has_text(std::string_view text) const {
        if (!ANEL_TRY(exists())) return false;
        const auto file = ANEL_TRY(folder.open_file(name));
        return ANEL_TRY(file.read_start(text.size() + 1)) == text;
    }

    Result<void> put(std::string_view text = {}) const {
        if (!ANEL_TRY(exists()))
            ANEL_TRY(create_file(folder, name, {.kind = "marker", .name = name}, {as_bytes(text)}));
        return {};
    }

    Result<void> remove() const {
        if (!ANEL_TRY(exists())) return {};
        ANEL_TRY(folder.remove(name));
        return folder.sync();
    }
};

}  // namespace anel
