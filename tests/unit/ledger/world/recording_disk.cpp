#include "tests/unit/ledger/world/recording_disk.hpp"

#include <fcntl.h>

#include <boost/test/unit_test.hpp>
#include <cerrno>
#include <cstring>

#include "common/lines.hpp"
#include "tests/unit/wait_until.hpp"

namespace anel::test {
namespace {

SharedFile image_of_real(const std::filesystem::path& path) {
    auto file = std::make_shared<simulation::SimFile>();
    file->is_folder = std::filesystem::is_directory(path);
    if (!file->is_folder) file->bytes = content_of(path);
    if (!file->is_folder) return file;
    for (const auto& entry : std::filesystem::directory_iterator{path}) {
        file->names[entry.path().filename()] = image_of_real(entry);
    }
    return file;
}

/// Returns the last round that segment `number` reports as durable. After a power cut, the old name of a reused file
/// may refer to the new segment's header and the old segment's counters. Like the ledger, this function treats such a
/// segment as trimmed.
std::uint64_t durable_by(std::uint64_t number, const std::string& segment) {
    SegmentHeader header;
    std::uint64_t slots = 0;
    if (segment.size() < MappedPage::bytes + sizeof header) return 0;
    std::memcpy(static_cast<void*>(&header), segment.data() + MappedPage::bytes, sizeof header);
    std::memcpy(&slots, segment.data() + sizeof slots, sizeof slots);
    return header.number == number ? header.base_round + slots : 0;
}

/// Returns the kind under which calls() lists this call, or nullopt if it is not listed.
std::optional<FileCall::Kind> counted_kind(const FileCall& call) {
    if (call.kind == FileCall::open && (call.flags & O_CREAT) == 0 && (call.flags & O_TMPFILE) != O_TMPFILE) return {};
    if (call.kind == FileCall::extend) return FileCall::reserve;
    for (const auto kind : {FileCall::open, FileCall::make_folder, FileCall::write, FileCall::reserve, FileCall::sync,
                            FileCall::link, FileCall::unlink, FileCall::rename}) {
        if (call.kind == kind) return kind;
    }
    return {};
}

}  // namespace

RecordingDisk::RecordingDisk() {
    disk_.make_empty("data");
    set_env(this);
}
RecordingDisk::~RecordingDisk() { set_env(nullptr); }

void RecordingDisk::put(const SharedFile& image) {
    const std::scoped_lock guard{mutex_};
    using Identities = simulation::Disk::Identities;
    disk_.put("data", image, image->identity == 0 ? Identities::fresh : Identities::same);
    moments_.clear();
    calls_.clear();
    vouched_ = 0;
}
void RecordingDisk::put(const std::filesystem::path& other) { put(image_of_real(other)); }

std::int64_t RecordingDisk::call(const FileCall& what, const std::function<std::int64_t()>& make) {
    std::unique_lock lock{mutex_};
    const bool changes = counted_kind(what) || what.kind == FileCall::exchange || what.kind == FileCall::shorten;
    if (!changes) return disk_.perform(what, make);
    const auto result = change(what, make);
    const int error = errno;
    note_moment();
    if (what.kind == FileCall::sync && to_hold_ && disk_.subject_of(what) == to_hold_) {
        to_hold_ = nullptr;
        is_held_ = true;
        changed_.notify_all();
        // The timeout prevents a deadlock: a failed test never calls release(), but still joins this thread.
        changed_.wait_for(lock, testing::timeout, [this] { return !is_held_; });
        is_held_ = false;
    }
    errno = error;
    return result;
}

std::int64_t RecordingDisk::change(const FileCall& what, const std::function<std::int64_t()>& make) {
    const auto kind = counted_kind(what);
    const int error = kind ? error_for(*kind) : 0;
    if (what.kind == FileCall::sync) {
        const std::pair descriptor{what.fd, disk_.subject_of(what)->identity};
        synced_again_ = synced_again_ || failed_.contains(descriptor);
        if (error != 0) failed_.insert(descriptor);
        if (error != 0) disk_.fail_sync(what);
    }
    if (error != 0) {
        errno = error;
        return -1;
    }
    const bool is_half = kind && fault_ && fault_->how == Fault::How::half && calls_.size() == fault_->call + 1;
    return is_half && kind == FileCall::write ? disk_.write_half(what) : disk_.perform(what, make);
}

int RecordingDisk::error_for(FileCall::Kind kind) {
    const std::size_t number = calls_.size();
    calls_.push_back(kind);
    if (!fault_ || number < fault_->call) return 0;
    const Fault fault = *fault_;
    if (number == fault.call) return fault.how == Fault::How::half ? 0 : fault.error;
    if (kind != calls_[fault.call] || fault.how == Fault::How::once) return 0;
    if (fault.how == Fault::How::half) fault_.reset();
    return fault.error;
}

int RecordingDisk::status(int fd, const char* name, int flags, unsigned mask, struct statx& into) {
    const std::scoped_lock guard{mutex_};
    const int result = Env::status(fd, name, flags, mask | STATX_INO | STATX_TYPE, into);
    if (result == 0) disk_.disguise(into);
    return result;
}

void RecordingDisk::note_moment() {
    if (const auto journal = disk_.find("data/.anel/journal")) {
        for (const auto& [name, segment] : journal->names) {
            if (const auto number = parse_number(name))
                vouched_ = std::max(vouched_, durable_by(*number, segment->bytes));
        }
    }
    if (is_recording_) moments_.push_back({PowerCut{disk_.find("data")}, vouched_});
}

void RecordingDisk::record() {
    const std::scoped_lock guard{mutex_};
    is_recording_ = true;
    note_moment();
}

std::vector<RecordingDisk::Moment> RecordingDisk::take_moments() {
    const std::scoped_lock guard{mutex_};
    is_recording_ = false;
    return std::exchange(moments_, {});
}

std::size_t RecordingDisk::moment() const {
    const std::scoped_lock guard{mutex_};
    return moments_.empty() ? 0 : moments_.size() - 1;
}

PowerCut RecordingDisk::cut_power() const {
    const std::scoped_lock guard{mutex_};
    return PowerCut{disk_.find("data")};
}

void RecordingDisk::vouch(std::uint64_t round) {
    const std::scoped_lock guard{mutex_};
    vouched_ = std::max(vouched_, round);
    note_moment();
}

std::uint64_t RecordingDisk::vouched() const {
    const std::scoped_lock guard{mutex_};
    return vouched_;
}

void RecordingDisk::hold(const std::string& path) {
    const std::scoped_lock guard{mutex_};
    to_hold_ = disk_.find("data/" + path);
}

void RecordingDisk::wait_held() {
    std::unique_lock lock{mutex_};
    BOOST_REQUIRE_MESSAGE(changed_.wait_for(lock, testing::timeout, [this] { return is_held_; }), "the sync never started");
}

void RecordingDisk::release() {
    const std::scoped_lock guard{mutex_};
    BOOST_REQUIRE_MESSAGE(std::exchange(is_held_, false), "the held sync timed out before the test released it");
    changed_.notify_all();
}

void RecordingDisk::fail(const Fault& fault) {
    const std::scoped_lock guard{mutex_};
    fault_ = fault;
}

void RecordingDisk::heal() {
    const std::scoped_lock guard{mutex_};
    fault_.reset();
}

}  // namespace anel::test
