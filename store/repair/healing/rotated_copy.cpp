#include "store/repair/healing/rotated_copy.hpp"

#include <algorithm>
#include <format>

#include "common/files/io/env.hpp"
#include "ring/ledger/output/archive.hpp"
#include "store/retention/disk_space.hpp"

namespace anel {

Result<void> RotatedCopy::write(NewFile& copy, const std::function<Result<void>(Bytes&, std::uint64_t)>& fill) const {
    const bool is_archive = name.ends_with(".zst");
    ArchiveEncoder encoder;
    Bytes text;
    std::uint64_t written = 0;
    for (std::uint64_t at = 0; at < bytes; at += text.size()) {
        text.resize(std::min<std::uint64_t>(archive_frame_bytes, bytes - at));
        ANEL_TRY(fill(text, at));
        const BytesView stored = is_archive ? ANEL_TRY(encoder.frame(text)) : BytesView{text};
        // Like compression, leave space for the ring, and avoid one large sync that would stall the journal's.
        if (const auto disk = is_in_backup ? DiskSpace{} : disk_space_at(data);
            stored.size() + disk.left_to_ring(written + stored.size()) / 2 > disk.available) {
            return failure(ErrorCode::disk_full,
                           std::format("a copy of {} would leave too little space for the ring", data.path_of(name)),
                           "free some space, and run this command again");
        }
        ANEL_TRY(copy.append({stored}));
        copy.start_write_back({written, written + stored.size()});
        written += stored.size();
    }
    return is_archive ? copy.append({encoder.table()}) : Result<void>{};
}

Result<bool> RotatedCopy::put_in_place(NewFile& copy) const {
    // A network share can neither exchange two files nor replace one that is open.
    if (is_in_backup) return copy.replace(name).transform([] { return true; });
    // Unlike a rename, an exchange fails if the file is gone. The hidden name is one that the next compression cleans up
    // if we are killed.
    const auto hidden = std::format(".archive.{:016x}.new", env().random());
    ANEL_TRY(copy.publish(hidden));
    auto exchanged = data.exchange(hidden, name);
    data.try_remove(hidden);
    if (exchanged) ANEL_TRY(data.sync());
    return exchanged;
}

}  // namespace anel
