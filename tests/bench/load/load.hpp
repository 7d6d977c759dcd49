// The options of the load generator, and the meter that counts acks and records their latency.
#pragma once

#include <chrono>
#include <cstdint>
#include <random>
#include <string>
#include <vector>

namespace anel::bench {

using Clock = std::chrono::steady_clock;

struct Load {
    std::vector<std::string> hosts{"127.0.0.1"};
    std::vector<std::uint16_t> ports;  ///< client i talks to the i-th host and port, round about
    std::size_t first = 0;             ///< added to i for clients of the library
    std::string path;                  ///< of the file, where there is no server
    std::size_t clients = 5;
    std::size_t size = 100;           ///< bytes of a message
    std::vector<std::string> events;  ///< if there are any, they are the messages, round about
    std::size_t window = 1;           ///< requests in flight of a client
    std::size_t batch = 1;            ///< messages of a request
    double warm_up = 1;               ///< seconds that do not count
    double seconds = 3;
    bool idempotent =
        false;  ///< each message has a key, so that a repeat is dropped; for threads, and Redis from 8.6 on
    bool processes = false;  ///< each client on a plain socket is a process, as the others always are
    bool stay = false;       ///< bulk clients do not move to the token holder
    unsigned rate = 0;       ///< messages a second of one client; 0: as many as it can
    bool poisson = false;  ///< with a rate: the pauses are random, as in an application, and every latency is reported

    [[nodiscard]] const std::string& host(std::size_t client) const { return hosts[client % hosts.size()]; }
    [[nodiscard]] std::uint16_t port(std::size_t client) const { return ports[client % ports.size()]; }
    [[nodiscard]] std::string address(std::size_t client) const {
        return host(client) + ':' + std::to_string(port(client));
    }
    [[nodiscard]] std::vector<std::string> addresses() const {
        std::vector<std::string> all;
        for (std::size_t node = 0; node < ports.size(); ++node) all.push_back(address(node));
        return all;
    }
    /// With a rate it begins with the time of `Clock`.
    [[nodiscard]] std::string payload() const;
};

/// Counts acked messages of all clients, and each ack's latency where one request is in flight.
class Meter {
public:
    explicit Meter(const Load& load);

    [[nodiscard]] bool is_warm() const { return Clock::now() >= begin_; }
    [[nodiscard]] bool over() const { return Clock::now() >= end_; }
    /// With a rate, waits until the next message is due.
    void pace();
    /// To be called by one thread for one `client`.
    void acked(std::size_t client, std::size_t messages);
    void took(std::size_t client, Clock::duration latency);
    /// What all clients together were acked in the time that counts.
    [[nodiscard]] std::uint64_t messages() const;
    /// One line of JSON on standard output.
    void report() const;

private:
    struct alignas(64) Count {
        std::uint64_t messages = 0;
        std::vector<std::int64_t> latencies_us;
    };
    double seconds_;
    Clock::duration interval_;
    bool poisson_;
    std::mt19937_64 random_{std::random_device{}()};
    Clock::time_point due_ = Clock::now();
    Clock::time_point begin_;
    Clock::time_point end_;
    std::vector<Count> counts_;
};

/// Prints {"messages": ..., "seconds": ..., "messages_per_second": ...}.
void report_count(std::uint64_t messages, double seconds);

void run_redis(const Load& load);
void run_hiredis(const Load& load);
void run_nats(const Load& load);
void run_etcd(const Load& load);
void run_anel(const Load& load);
void run_library(const Load& load);
/// Each client sends one message. Reports the time until the last ack, or at least `seconds` if one never comes.
void run_first_acks(const Load& load);
/// The clients are threads that share one client of the library.
void run_threads(const Load& load);
/// Both read `batch` stored messages, from a feed or with XRANGE.
void run_reader(const Load& load);
void run_hiredis_reader(const Load& load);
void run_gateway(const Load& load);
void run_dealer(const Load& load);
/// Prints the messages of the stream as they come, until it is killed.
void run_redis_reader(const Load& load);
/// Serves run_floor() until it is killed.
void run_floor_server(const Load& load);
void run_floor(const Load& load);
void run_reader_latency(const Load& load);
void run_flock(const Load& load);
void run_sqlite(const Load& load);
/// Here `window` is in messages, and `batch` is an upper limit.
void run_bulk(const Load& load);
/// Like run_bulk(), but runs until standard input closes, and reports the longest time without an ack.
void run_pause(const Load& load);

}  // namespace anel::bench
