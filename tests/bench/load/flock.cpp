// The baseline without a server: processes append to one file under flock, and sync it before they unlock.
#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <stdexcept>
#include <system_error>

#include "tests/bench/load/load.hpp"
#include "tests/bench/load/processes.hpp"

namespace anel::bench {
namespace {

class AppendedFile {
public:
    explicit AppendedFile(const std::string& path)
        : descriptor_{::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644)} {
        check(descriptor_ >= 0, "open");
    }
    AppendedFile(const AppendedFile&) = delete;
    AppendedFile& operator=(const AppendedFile&) = delete;
    ~AppendedFile() { ::close(descriptor_); }

    void lock() { check(::flock(descriptor_, LOCK_EX) == 0, "flock"); }
    void unlock() { check(::flock(descriptor_, LOCK_UN) == 0, "flock"); }
    void append_durably(const std::string& bytes) {
        check(::write(descriptor_, bytes.data(), bytes.size()) == static_cast<ssize_t>(bytes.size()), "write");
        check(::fdatasync(descriptor_) == 0, "fdatasync");
    }

private:
    static void check(bool right, const char* what) {
        if (!right) throw std::system_error{errno, std::generic_category(), what};
    }
    int descriptor_;
};

std::string lines(const Load& load) {
    std::string all;
    for (std::size_t line = 0; line < load.batch; ++line) all += std::string(load.size - 1, 'x') + '\n';
    return all;
}

}  // namespace

void run_flock(const Load& load) {
    run_clients(load, [&](std::size_t number, Meter& meter) {
        AppendedFile file{load.path};
        const auto bytes = lines(load);
        while (!meter.over()) {
            const auto begun = Clock::now();
            file.lock();
            file.append_durably(bytes);
            file.unlock();
            meter.acked(number, load.batch);
            meter.took(number, Clock::now() - begun);
        }
    });
}

}  // namespace anel::bench
