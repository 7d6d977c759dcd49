#include "client/outbox/outbox_file.hpp"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "client/outbox/outbox_records.hpp"
#include "client/target_of_links.hpp"
#include "common/escape.hpp"
#include "common/try.hpp"

namespace anel::client {
namespace {

Descriptor open_file(const std::string& path, int flags, mode_t mode = 0644) {
    return Descriptor{::open(path.c_str(), flags | O_CLOEXEC, mode)};
}

bool write_all(int file, std::string_view bytes) {
    while (!bytes.empty()) {
        const auto written = ::write(file, bytes.data(), bytes.size());
        if (written < 0 && errno == EINTR) continue;
        if (written <= 0) return false;
        bytes.remove_prefix(static_cast<std::size_t>(written));
    }
    return true;
}

bool has_name(int file, const std::string& path) {
    struct stat own {};
    struct stat named {};
    return ::fstat(file, &own) == 0 && ::stat(path.c_str(), &named) == 0 && own.st_ino == named.st_ino &&
           own.st_dev == named.st_dev;
}

/// Copies owner and mode, as far as this user and the file system allow it.
void copy_permissions(int from, int to) {
    struct stat rights {};
    if (::fstat(from, &rights) != 0) return;
    (void)!::fchown(to, ::geteuid() == 0 ? rights.st_uid : ::geteuid(), rights.st_gid);
    ::fchmod(to, rights.st_mode & ACCESSPERMS);
}

std::string record_of(char kind, std::uint64_t number, std::string_view text = {}) {
    std::string record;
    put_record(record, kind, number, text);
    return record;
}

std::string place_record(const Cursor& place) {
    if (place.ledger == LedgerId{}) return {};
    const std::array<std::uint64_t, 2> rest{place.ledger.value, place.hash};
    return record_of(kind_place, place.sequence.value, {reinterpret_cast<const char*>(rest.data()), sizeof rest});
}

/// The birth comes last: if that record is torn, the messages have no numbers.
std::string session_records(std::string_view client_id, Instance instance, Round birth, ClientSequence acked) {
    return record_of(kind_identity, instance.value, client_id) + record_of(kind_acked, acked.value) +
           record_of(kind_birth, birth.value);
}

}  // namespace

tl::unexpected<Error> OutboxFile::failed(const char* what, ErrorCode code) const {
    return failure(code, fmt::format("outbox file {}: {}: {}", path_.string(), what, std::strerror(errno)));
}

Result<OutboxFile> OutboxFile::open(const std::filesystem::path& path, const Wanted& wanted) {
    OutboxFile outbox;
    outbox.path_ = target_of_links(path);
    outbox.aside_path_ = path.string() + ".unknown";
    outbox.sync_ = wanted.sync;
    ANEL_TRY(outbox.lock());
    outbox.file_ = open_file(path.string(), O_RDWR | O_CREAT);
    if (!outbox.file_.valid()) return outbox.failed("cannot be opened");
    ANEL_TRY(outbox.read_all());
    if (outbox.client_id_.empty()) {
        outbox.client_id_ = wanted.client_id.empty() ? wanted.fresh_client_id : wanted.client_id;
        ANEL_TRY(outbox.take_numbers_back());
    }
    // An existing file is synced too: its last process may have died before it synced the file or the folder.
    if (wanted.sync) ANEL_TRY(outbox.sync());
    ANEL_TRY(outbox.sync_name());
    if (!wanted.client_id.empty() && wanted.client_id != outbox.client_id_) {
        return failure(ErrorCode::bad_configuration, fmt::format("outbox file {} belongs to client id '{}', not '{}'",
                                                                 path.string(), outbox.client_id_, wanted.client_id));
    }
    return outbox;
}

Result<void> OutboxFile::lock() {
    const auto lock_path = path_.string() + ".lock";
    while (true) {
        lock_ = open_file(lock_path, O_RDWR | O_CREAT);
        if (!lock_.valid()) return failed("cannot be locked");
        if (::flock(lock_.get(), LOCK_EX | LOCK_NB) != 0) return failed("another process uses it");
        // Its last owner may have removed the lock file after we opened it. Then our lock is on a file without a name,
        // which keeps nobody out.
        if (has_name(lock_.get(), lock_path)) return {};
    }
}

Result<void> OutboxFile::sync_name() const {
    if (!sync_) return {};
    const auto parent = path_.parent_path();
    const auto folder = open_file(parent.empty() ? "." : parent.string(), O_RDONLY | O_DIRECTORY);
    if (!folder.valid() || ::fsync(folder.get()) != 0)
        return failed("its folder cannot be synced", ErrorCode::sync_failed);
    return {};
}

Result<void> OutboxFile::read_all() {
    std::string bytes;
    std::array<char, 65536> chunk{};
    while (true) {
        const auto got = ::read(file_.get(), chunk.data(), chunk.size());
        if (got < 0 && errno == EINTR) continue;
        if (got < 0) return failed("cannot be read");
        if (got == 0) break;
        bytes.append(chunk.data(), static_cast<std::size_t>(got));
    }
    std::string_view rest{bytes};
    while (const auto record = first_record(rest)) {
        if (!read_record(*record)) break;
        rest.remove_prefix(record->bytes);
    }
    file_bytes_ = bytes.size() - rest.size();
    if (!bytes.empty() && client_id_.empty() && !is_torn_identity(bytes)) {
        return failure(ErrorCode::bad_configuration, fmt::format("{} is not an outbox file of anel", path_.string()));
    }
    if (first_record(rest) || has_later_record(rest)) return damaged();
    // If the last process ended with a failed sync, Linux takes its pages for written, and our sync would leave them out.
    if (sync_ && (::lseek(file_.get(), 0, SEEK_SET) != 0 || !write_all(file_.get(), {bytes.data(), file_bytes_}))) {
        return failed("cannot be written");
    }
    return truncate_tail();
}

Result<void> OutboxFile::truncate_tail() {
    if (::ftruncate(file_.get(), static_cast<off_t>(file_bytes_)) != 0) return failed("cannot be written");
    if (::lseek(file_.get(), 0, SEEK_END) < 0) return failed("cannot be written");
    return {};
}

tl::unexpected<Error> OutboxFile::damaged() const {
    return failure(ErrorCode::bad_configuration,
                   fmt::format("outbox file {}: the record at byte {} is damaged, and whole records follow it: move "
                               "the file away to begin a new outbox; the outcome of the messages in it is unknown",
                               path_.string(), file_bytes_));
}

/// @return false if the record makes no sense here.
bool OutboxFile::read_record(const OutboxRecord& record) {
    const auto [kind, data, bytes] = record;
    if (data.size() < sizeof(std::uint64_t)) return false;
    const auto number = number_of(data);
    const auto text = data.substr(sizeof number);
    switch (kind) {
        case kind_identity:
            client_id_ = text;
            kept_.instance = {number};
            kept_.birth = {};
            kept_.acked = {};
            kept_.sent = 0;
            numbered_ = false;
            return true;
        case kind_acked:
            if (numbered_) drop_settled({number});
            else kept_.acked = {number};
            return true;
        case kind_birth:
            kept_.birth = {number};
            numbered_ = true;
            return true;
        case kind_message: kept_.messages.push_back({static_cast<Timestamp>(number), std::string{text}}); return true;
        case kind_place:
            if (text.size() != 2 * sizeof number) return false;
            if (kept_.place.ledger != LedgerId{}) kept_.former_ledgers.insert(kept_.place.ledger);
            kept_.place = {{number_of(text)}, {number}, number_of(text.substr(sizeof number))};
            kept_.former_ledgers.erase(kept_.place.ledger);
            return true;
        case kind_pushed:
            if (!numbered_ || number < kept_.acked.value) return false;
            kept_.sent = number - kept_.acked.value;
            return kept_.sent <= kept_.messages.size();
        default: return false;
    }
}

void OutboxFile::drop_settled(ClientSequence last) {
    for (; kept_.acked < last && !kept_.messages.empty(); kept_.acked = kept_.acked.next()) {
        kept_.messages.pop_front();
        if (kept_.sent > 0) --kept_.sent;
    }
    kept_.acked = std::max(kept_.acked, last);
}

Result<void> OutboxFile::append(const std::string& records) {
    if (!write_all(file_.get(), records)) {
        const auto error = failed("cannot be written");
        // Some of the records may be whole. The next process would send messages that this one has refused.
        (void)truncate_tail();
        return error;
    }
    file_bytes_ += records.size();
    return {};
}

Result<void> OutboxFile::sync() {
    if (::fdatasync(file_.get()) != 0) return failed("cannot be synced", ErrorCode::sync_failed);
    return {};
}

Result<void> OutboxFile::add(Timestamp timestamp, std::span<const std::string_view> payloads) {
    added_.clear();
    for (const auto payload : payloads) {
        put_record(added_, kind_message, static_cast<std::uint64_t>(timestamp), payload);
    }
    return append(added_);
}

Result<void> OutboxFile::begin_session(Instance instance, Round birth, ClientSequence acked, const Cursor& place) {
    return append(session_records(client_id_, instance, birth, acked) + place_record(place));
}

Result<void> OutboxFile::note_pushed(ClientSequence last) { return append(record_of(kind_pushed, last.value)); }
Result<void> OutboxFile::forget(ClientSequence last, const Cursor& place) {
    // The place comes first: a message must not be forgotten while nothing would show its loss.
    return append(place_record(place) + record_of(kind_acked, last.value));
}
Result<void> OutboxFile::take_numbers_back() { return append(record_of(kind_identity, 0, client_id_)); }

bool OutboxFile::is_bloated(std::size_t messages, std::size_t bytes) const {
    return file_bytes_ > failed_at_bytes_ + bloated_bytes && file_bytes_ > 2 * (messages * bare_record_bytes + bytes);
}

Result<void> OutboxFile::replace(const KeptOutbox& outbox) {
    failed_at_bytes_ = file_bytes_;
    auto records = session_records(client_id_, outbox.instance, outbox.birth, outbox.acked);
    for (const auto ledger : outbox.former_ledgers) records += place_record({.ledger = ledger});
    records += place_record(outbox.place);
    for (const auto& [timestamp, payload] : outbox.messages) {
        put_record(records, kind_message, static_cast<std::uint64_t>(timestamp), payload);
    }
    if (outbox.sent > 0) put_record(records, kind_pushed, outbox.acked.value + outbox.sent);
    const auto fresh_path = path_.string() + ".new";
    auto fresh = open_file(fresh_path, O_RDWR | O_CREAT | O_TRUNC, 0600);
    if (!fresh.valid()) return failed("cannot be rewritten");
    copy_permissions(file_.get(), fresh.get());
    const bool written = write_all(fresh.get(), records) && ::fdatasync(fresh.get()) == 0;
    if (!written || ::rename(fresh_path.c_str(), path_.c_str()) != 0) {
        const auto error = failed("cannot be rewritten");
        ::unlink(fresh_path.c_str());
        return error;
    }
    file_ = std::move(fresh);
    file_bytes_ = records.size();
    failed_at_bytes_ = 0;
    return sync_name();
}

Result<void> OutboxFile::set_aside(const std::vector<std::string>& payloads) const {
    std::string lines;
    for (const auto& payload : payloads) {
        append_escaped(lines, payload);
        lines += '\n';
    }
    const auto file = open_file(aside_path_, O_WRONLY | O_CREAT | O_APPEND);
    if (!file.valid() || !write_all(file.get(), lines))
        return failed("the messages of unknown outcome cannot be written");
    if (sync_ && ::fdatasync(file.get()) != 0)
        return failed("the messages of unknown outcome cannot be synced", ErrorCode::sync_failed);
    return {};
}

/// Removes the lock file last. Until then no other process makes or opens the outbox.
void OutboxFile::remove() {
    ::unlink(path_.c_str());
    ::unlink((path_.string() + ".lock").c_str());
}

}  // namespace anel::client
