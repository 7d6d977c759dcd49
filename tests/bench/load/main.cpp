// The load generator: it puts one kind of load on one system, and prints the result as a line of JSON.
#include <boost/program_options.hpp>
#include <fstream>
#include <iostream>
#include <map>

#include "common/text/lines.hpp"
#include "tests/bench/load/load.hpp"

namespace po = boost::program_options;

/// An option whose value is a comma-separated list.
template <class Item>
static auto* list_of(std::vector<Item>& items) {
    return po::value<std::string>()->notifier([&items](std::string_view rest) {
        items.clear();
        while (!rest.empty()) items.push_back(boost::lexical_cast<Item>(std::string{anel::take_until(',', rest)}));
    });
}

int main(int argc, char** argv) {
    using namespace anel::bench;
    const std::map<std::string, void (*)(const Load&)> kinds{{"redis", run_redis},
                                                             {"hiredis", run_hiredis},
                                                             {"nats", run_nats},
                                                             {"etcd", run_etcd},
                                                             {"flock", run_flock},
                                                             {"sqlite", run_sqlite},
                                                             {"bulk", run_bulk},
                                                             {"pause", run_pause},
                                                             {"anel", run_anel},
                                                             {"library", run_library},
                                                             {"first-acks", run_first_acks},
                                                             {"dealer", run_dealer},
                                                             {"redis-reader", run_redis_reader},
                                                             {"reader-latency", run_reader_latency},
                                                             {"threads", run_threads},
                                                             {"reader", run_reader},
                                                             {"hiredis-reader", run_hiredis_reader},
                                                             {"gateway", run_gateway},
                                                             {"floor", run_floor},
                                                             {"floor-server", run_floor_server}};
    po::options_description known{"bench_load KIND: loads one system, and prints what became durable as JSON"};
    std::string kind;
    Load load;
    auto add = known.add_options();
    add("kind", po::value(&kind)->required(), "What is loaded");
    add("hosts", list_of(load.hosts), "Addresses of the servers");
    add("first", po::value(&load.first), "The node at which the first client of the library begins");
    add("ports", list_of(load.ports), "Ports of the servers");
    add("path", po::value(&load.path), "The file, for flock and sqlite");
    add("clients", po::value(&load.clients), "How many clients");
    add("size", po::value(&load.size), "Bytes of a message");
    const auto read_events = [&](const std::string& path) {
        std::ifstream file{path};
        for (std::string line; std::getline(file, line);) load.events.push_back(line);
    };
    add("events", po::value<std::string>()->notifier(read_events), "A file whose lines are the messages");
    add("window", po::value(&load.window), "Requests in flight of a client");
    add("batch", po::value(&load.batch), "Messages of a request");
    add("warm-up", po::value(&load.warm_up), "Seconds that do not count");
    add("seconds", po::value(&load.seconds), "Seconds that count");
    add("idempotent", po::value(&load.idempotent), "Whether each message has a key, for Redis and threads");
    add("processes", po::value(&load.processes), "Whether each client on a plain socket is a process");
    add("rate", po::value(&load.rate), "Messages a second of one client, for library and redis");
    add("poisson", po::value(&load.poisson), "Whether the pauses of --rate are random; for one client");
    add("stay", po::value(&load.stay), "Whether bulk clients stay at their first node instead of moving to the holder");
    try {
        po::positional_options_description operands;
        po::variables_map given;
        po::store(po::command_line_parser{argc, argv}.options(known).positional(operands.add("kind", 1)).run(), given);
        po::notify(given);
        if (!kinds.contains(kind)) throw po::error{kind + " is not a kind of load"};
        if (std::min({load.clients, load.size, load.window, load.batch}) == 0)
            throw po::error{"--clients, --size, --window and --batch must be at least 1"};
    } catch (const std::exception& error) {
        std::cerr << "bench_load: " << error.what() << '\n' << known;
        return 2;
    }
    const bool on_file = kind == "flock" || kind == "sqlite";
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
