// Injects delays and failures into simulated file operations.
#include <fcntl.h>
#include <unistd.h>

#include <cerrno>
#include <cstring>
#include <format>

#include "tests/simulation/system/kernel.hpp"

namespace anel::simulation {

using namespace std::chrono_literals;

namespace {

bool is_sync(const FileCall& call) { return call.kind == FileCall::sync || call.kind == FileCall::sync_all; }

/// Whether other processes can see what the call does.
bool is_change(const FileCall& call) {
    return call.kind == FileCall::write || call.kind == FileCall::exchange || call.kind == FileCall::link ||
           call.kind == FileCall::unlink || call.kind == FileCall::rename || call.kind == FileCall::truncate;
}

std::string describe_call(const FileCall& call, const std::string& file) {
    const auto path = call.folder == AT_FDCWD ? std::string{call.name} : std::format("{}/{}", file, call.name);
    switch (call.kind) {
        case FileCall::open: return ((call.flags & O_TMPFILE) == O_TMPFILE ? "make a file in " : "open ") + path;
        case FileCall::make_folder: return "mkdir " + path;
        case FileCall::read: return std::format("read {}, {} bytes at {}", file, call.bytes, call.offset);
        case FileCall::read_from_disk: return std::format("read {} from the disk at {}", file, call.offset);
        case FileCall::drop_cache: return std::format("drop the cache of {} from {}", file, call.offset);
        case FileCall::list: return "list " + file;
        case FileCall::write: return std::format("write {}, {} bytes at {}", file, bytes_to_write(call), call.offset);
        case FileCall::reserve:
        case FileCall::extend: return std::format("reserve {}, {} bytes at {}", file, call.bytes, call.offset);
        case FileCall::truncate: return std::format("truncate {} to {}", file, call.offset);
        case FileCall::sync: return "sync " + file;
        case FileCall::sync_all: return "sync everything";
        case FileCall::write_back: return std::format("write back {}, {} bytes at {}", file, call.bytes, call.offset);
        case FileCall::link: return "link " + path;
        case FileCall::unlink: return "unlink " + path;
        case FileCall::rename: return std::format("rename {} to {}", call.from, path);
        case FileCall::lock: return "lock " + file;
        case FileCall::watch: return "watch";
        case FileCall::wake: return "wake the readers";
        case FileCall::map: return "map " + file;
        case FileCall::load: return std::format("load word {} of {}", offset_of_counter(call) / 8, file);
        case FileCall::exchange:
            return std::format("compare-and-set word {} of {}, now {}", offset_of_counter(call) / 8, file,
                               *call.counter);
    }
    return "?";
}

std::int64_t fail_with(int error) {
    errno = error;
    return -1;
}

}  // namespace

Duration Kernel::moment(Duration most) { return world_.plan.is_disk_even ? 0us : world_.random.between(1us, most); }

Duration Kernel::sync_time() {
    if (world_.slow_sync > 0us && !world_.plan.config.remote_ledger) return world_.slow_sync;
    if (world_.plan.is_disk_even) return world_.plan.calm_sync_max;
    return world_.random.between(Duration{100}, world_.faults ? world_.plan.sync_max : world_.plan.calm_sync_max);
}

bool Kernel::reach_call(bool changes, Duration takes) {
    if (program_->is_dead) return false;
    ++world_.calls;
    const auto& plan = world_.plan;
    auto& dice = world_.random;
    // Most calls only read, and to be stopped before one of those is much like being stopped before the next.
    if (world_.faults && (changes || dice.chance(0.15))) {
        if (world_.fault(plan.crash_in_call, Fault::killed_in_call)) {
            kill_soon("before a call");
        } else if (world_.fault(plan.freeze_in_call, Fault::frozen_in_call)) {
            freeze(*program_, dice.between(100us, Duration{1500ms}));
        } else if (world_.fault(plan.slow_call, Fault::call_slow)) {
            takes += dice.between(1ms, dice.chance(0.3) ? 1500ms : 50ms);
        }
    }
    if (program_->role == Program::Role::tool && world_.fault(plan.freeze_tool, Fault::frozen_in_call)) {
        freeze(*program_, dice.between(1ms, 400ms));
    }
    pass(takes);
    return !program_->is_dead;
}

void Kernel::stop_at_link(const FileCall& what) {
    if (what.kind != FileCall::link || program_->is_dead) return;
    if (!world_.fault(world_.plan.stop_at_link, Fault::stopped_at_link)) return;
    if (world_.random.chance(0.5)) kill_soon("at a link");
    else freeze(*program_, world_.random.between(100us, Duration{1500ms}));
}

int Kernel::error_for(const FileCall& what) {
    if (what.kind == FileCall::watch) return EMFILE;  // closing an inotify descriptor takes milliseconds
    if (program_->role == Program::Role::offline) return 0;
    const auto& machine = program_->machine;
    if (what.kind == FileCall::open && world_.now() < machine.without_descriptors_until) {
        world_.strike(Fault::no_descriptor);
        return EMFILE;
    }
    if (machine.is_disk_full &&
        (what.kind == FileCall::exchange ? world_.plan.words_need_space : disk.needs_space(what))) {
        world_.strike(what.kind == FileCall::exchange ? Fault::no_space_for_a_word : Fault::no_space);
        return ENOSPC;
    }
    if (is_sync(what)) {
        if (!world_.fault(world_.plan.sync_failure, Fault::sync_failed)) return 0;
        disk.fail_sync(what);
        for (auto* program : programs_on(machine)) program->outlived_failed_write = true;
        return EIO;
    }
    const bool may_fail = what.counter == nullptr && what.kind != FileCall::lock && what.kind != FileCall::drop_cache &&
                          what.kind != FileCall::write_back;
    return may_fail && world_.fault(world_.plan.call_failure, Fault::call_failed) ? EIO : 0;
}

std::int64_t Kernel::call(const FileCall& what, const std::function<std::int64_t()>& make) {
    // A sync takes effect somewhere between its call and its return.
    const auto takes = is_sync(what) ? sync_time() : Duration{0};
    const auto before = is_sync(what) && world_.plan.is_disk_even ? takes : moment(is_sync(what) ? takes : 6us);
    stop_at_link(what);
    if (!reach_call(is_change(what) || is_sync(what), before)) {
        return what.kind == FileCall::load ? make() : fail_with(EIO);
    }
    const int refusal = error_for(what);
    const bool is_short =
        refusal == 0 && !what.pieces.empty() && world_.fault(world_.plan.short_write, Fault::write_short);
    const auto result = refusal != 0 ? fail_with(refusal) : is_short ? disk.write_half(what) : disk.perform(what, make);
    const int error = errno;
    if (result == -1 && error == EIO) program_->met_error = true;
    if (result == -1 && error == ENOSPC) program_->met_full_disk = true;
    after_call(what, result);
    stop_at_link(what);
    if (is_sync(what)) pass(takes - before);
    if (is_sync(what) && program_->is_dead) return fail_with(EIO);
    errno = error;
    return result;
}

void Kernel::after_call(const FileCall& what, std::int64_t result) {
    const auto file = disk.subject_of(what);
    const bool differs_between_runs = what.kind == FileCall::open || what.kind == FileCall::map;
    tell_call([&] { return describe_call(what, file ? file->name : "nothing"); },
              differs_between_runs && result != -1 ? 0 : result);
    if (result == -1 || (what.kind == FileCall::exchange && result == 0)) return;
    for (const auto& piece : what.pieces) {
        world_.trace.mix(std::hash<std::string_view>{}({static_cast<const char*>(piece.iov_base), piece.iov_len}));
    }
    auto& machine = program_->machine;
    if (what.kind == FileCall::wake) {
        ++machine.wakes;
        wake_all(&machine.wakes);
    }
    try {
        if (what.kind == FileCall::drop_cache && result == 1) machine.pages_evicted();
        if (is_change(what) || is_sync(what)) machine.watch(*program_, what, file);
    } catch (...) {
        failure_ = std::current_exception();
    }
    if (failure_) park(nullptr, std::nullopt);
    // Names that no sync covers yet are rare, so a power cut at a random time would seldom meet one.
    const bool names = what.kind == FileCall::link || what.kind == FileCall::rename || what.kind == FileCall::unlink;
    if (names && world_.fault(world_.plan.power_cut_at_name)) {
        world_.events.after(world_.random.between(0us, world_.random.chance(0.5) ? 100us : 10ms), machine.cut_power);
    }
    // The worst moment to lose a page is while a process that has just decided or sealed is paused.
    const bool counts = what.kind == FileCall::exchange && offset_of_counter(what) == 0;
    if (counts && program_->role == Program::Role::node && world_.fault(world_.plan.pages_lost_at_word)) {
        freeze(*program_, world_.random.between(1ms, 1500ms));
        world_.events.after(world_.random.between(0us, 1ms), machine.lose_pages);
    }
}

int Kernel::status(int fd, const char* name, int flags, unsigned mask, struct statx& into) {
    if (!reach_call(false, moment(3us))) return static_cast<int>(fail_with(EIO));
    const int result = Env::status(fd, name, flags, mask | STATX_INO | STATX_TYPE, into);
    const int error = errno;
    if (result == 0) disk.disguise(into);
    const auto describe = [&] {
        const auto file = disk.subject_of({.fd = fd});
        return std::format("stat {}{}{}", file && fd != AT_FDCWD ? file->name : "", *name != 0 && fd >= 0 ? "/" : "",
                           name);
    };
    tell_call(std::cref(describe), result);
    errno = error;
    return result;
}

void Kernel::tell_call(const std::function<std::string()>& describe, std::int64_t result) {
    const int error = errno;
    world_.trace.mix(static_cast<std::uint64_t>(world_.now().count()) << 16U ^ static_cast<std::uint64_t>(result));
    if (world_.calls_of != program_->name && world_.calls_of != "all") return;
    world_.tell([&] {
        return std::format("{}, thread {}: {} = {}", program_->name, thread_->number, describe(),
                           result == -1 ? std::strerror(error) : std::to_string(result));
    });
}

}  // namespace anel::simulation
