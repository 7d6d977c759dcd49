// The load generator: it puts one kind of load on one system, and prints the result as a line of JSON.
#include <CLI/CLI.hpp>
#include <iostream>
#include <map>

#include "tests/bench/load/load.hpp"

int main(int argc, char** argv) {
    using namespace anel::bench;
    const std::map<std::string, void (*)(const Load&)> kinds{{"redis", run_redis},
                                                             {"hiredis", run_hiredis},
                                                             {"nats", run_nats},
                                                             {"etcd", run_etcd},
                                                             {"flock", run_flock},
                                                             {"bulk", run_bulk},
                                                             {"pause", run_pause},
                                                             {"anel", run_anel},
                                                             {"library", run_library},
                                                             {"first-acks", run_first_acks},
                                                             {"dealer", run_dealer},
                                                             {"redis-reader", run_redis_reader},
                                                             {"reader-latency", run_reader_latency},
                                                             {"threads", run_threads},
                                                             {"gateway", run_gateway},
                                                             {"floor", run_floor},
                                                             {"floor-server", run_floor_server}};
    CLI::App app{"Loads one of the systems that Anel is compared with, and prints what became durable as JSON."};
    std::string kind;
    Load load;
    app.add_option("kind", kind, "What is loaded")->required()->check(CLI::IsMember(kinds));
    app.add_option("--hosts", load.hosts, "Addresses of the servers")->delimiter(',');
    app.add_option("--first", load.first, "The node at which the first client of the library begins");
    app.add_option("--ports", load.ports, "Ports of the servers")->delimiter(',');
    app.add_option("--path", load.path, "The file, for flock");
    app.add_option("--clients", load.clients, "How many clients")->check(CLI::Range(1, 20'000))->capture_default_str();
    app.add_option("--size", load.size, "Bytes of a message")->check(CLI::Range(1, 64 << 20))->capture_default_str();
    app.add_option("--window", load.window, "Requests in flight of a client")
        ->check(CLI::Range(1, 1 << 20))
        ->capture_default_str();
    app.add_option("--batch", load.batch, "Messages of a request")->check(CLI::Range(1, 65535))->capture_default_str();
    app.add_option("--warm-up", load.warm_up, "Seconds that do not count")->capture_default_str();
    app.add_option("--seconds", load.seconds, "Seconds that count")->capture_default_str();
    app.add_option("--idempotent", load.idempotent, "Whether Redis drops repeats")->capture_default_str();
    app.add_option("--processes", load.processes, "Whether each client on a plain socket is a process");
    app.add_option("--rate", load.rate, "Messages a second of one client, for library and redis");
    app.add_option("--poisson", load.poisson, "Whether the pauses of --rate are random; for one client");
    app.add_option("--stay", load.stay,
                   "Whether bulk clients stay at their first node instead of moving to the holder");
    CLI11_PARSE(app, argc, argv);
    const bool on_file = kind == "flock";
    if (on_file ? load.path.empty() : load.ports.empty() && kind != "reader-latency") {
        std::cerr << "bench_load: " << kind << " needs " << (on_file ? "--path" : "--ports") << '\n';
        return 2;
    }
    try {
        kinds.at(kind)(load);
    } catch (const std::exception& error) {
        std::cerr << "bench_load: " << kind << ": " << error.what() << '\n';
        return 1;
    }
    return 0;
}
