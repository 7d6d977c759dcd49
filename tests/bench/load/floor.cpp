// The lower bound for anything built on ZeroMQ: a server that only writes, syncs and replies, and its clients.
#include <fcntl.h>
#include <unistd.h>

#include <stdexcept>
#include <zmq.hpp>

#include "tests/bench/load/processes.hpp"

namespace anel::bench {

void run_floor_server(const Load& load) {
    const int file = ::open(load.path.c_str(), O_WRONLY | O_CREAT | O_APPEND, 0600);
    zmq::context_t context;
    zmq::socket_t socket{context, zmq::socket_type::router};
    socket.bind("tcp://" + load.address(0));
    while (true) {
        std::vector<zmq::message_t> senders;
        std::string text;
        zmq::message_t frame;
        while (socket.recv(frame, senders.empty() ? zmq::recv_flags::none : zmq::recv_flags::dontwait)) {
            if (frame.more()) senders.emplace_back(frame.data(), frame.size());
            else text += frame.to_string_view();
        }
        if (::write(file, text.data(), text.size()) != std::ssize(text) || ::fdatasync(file) != 0)
            throw std::runtime_error{"cannot write " + load.path};
        for (auto& sender : senders) {
            socket.send(sender, zmq::send_flags::sndmore);
            socket.send(zmq::str_buffer("ok"));
        }
    }
}

void run_floor(const Load& load) {
    run_clients(load, [&](std::size_t number, Meter& meter) {
        zmq::context_t context;
        zmq::socket_t socket{context, zmq::socket_type::dealer};
        socket.connect("tcp://" + load.address(number));
        send_one_by_one(load, number, meter, [&](const std::string& payload) {
            zmq::message_t answer;
            socket.send(zmq::buffer(payload));
            (void)socket.recv(answer);
        });
    });
}

}  // namespace anel::bench
