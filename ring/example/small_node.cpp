// A complete node of the ring. Start a few on one folder, send a message to any of them, and kill whichever you like:
//
//     ./dev test ring.example.small_node      # builds this program, and then kills it and freezes it
//     mkdir data
//     for port in 5001 5002 5003; do build/release/bin/small_node data $port & done
//     python3 -c "import zmq; client = zmq.Context().socket(zmq.REQ); client.connect('tcp://127.0.0.1:5002')
//     client.send(b'hello'); print(client.recv())"
//     cat data/output.txt
//
// The node has four parts. The core (Node) is the protocol: it turns an input into a list of actions, and never touches
// a socket, a file or a clock. The network (RingNetwork) and the ledger (FileLedger) carry out those actions. The Driver
// goes between them.
//
// This is how "hello" gets from the socket to its ack. The client has sent it to node 1, while the token rests at node 0.
//
//  1. It arrives.      Transport::next_from_client() reads it, and Driver::step() hands it to Node::step(). There,
//                      Clients::arrived() checks it and puts it in a queue.
//  2. Node 1 asks.     Only the holder of the token may write, so TokenWait::wait_if_needed() sends a wake to node 0.
//                      This is an action like any other, and RingNetwork::perform() carries it out.
//  3. The ring votes.  The token goes around once, and RingNetwork::receive() brings it to each node. In
//                      StrictRing::vote(), a node adds its queued messages, and votes for the node with the oldest one.
//                      Node 1 wins.
//  4. It is written.   The winner sorts all the messages on the token into a round, in build_round().
//                      FileLedger::commit() decides that round with one compare-and-set, and writes it to output.txt.
//                      If the others have formed a new ring meanwhile, because we were frozen, that step fails.
//  5. It is synced.    A power cut could still erase the round, so Driver::start_sync() asks for a sync, and
//                      SyncThread::sync() runs it. Driver::take_answers() tells the core when the round is durable.
//  6. It is acked.     Only now does Clients::durable_raised() release the reply, and ClientPort::reply() sends "OK 1":
//                      this is message 1 of the ledger, and no crash can change that.
//
// This node keeps the same safety promises as aneld (docs/internals/design.md, section 2). It has one setting, and no
// metrics or graceful stop. It also ignores client keys, and therefore listens only on the loopback interface. It
// serves clients that send plain text; one that resumes a session also needs aneld's check of its cursor.

#include <cstdlib>

#include "common/base/exit_status.hpp"
#include "common/base/print_error.hpp"
#include "common/base/random_number.hpp"
#include "common/base/try.hpp"
#include "common/os/clock.hpp"
#include "common/text/lines.hpp"
#include "ring/driver/driver.hpp"
#include "ring/ledger/file_ledger.hpp"
#include "ring/ledger/register_files.hpp"
#include "ring/transport/ring_network.hpp"

using namespace anel;

/// Connects the driver to the real clock, the real network and the real folder.
class SmallNode final : public Driver::Host {
public:
    SmallNode(Node& core, RingNetwork& network, FileLedger& ledger) : core_{core}, network_{network}, ledger_{ledger} {}

    Actions step_core(const Input& input) override { return core_.step(input, moment_now()); }
    ActionOutcome perform(Action& action) override { return network_.perform(action, steady_now()); }
    Result<void> check_folder() override { return ledger_.check_path(); }

private:
    Node& core_;
    RingNetwork& network_;
    FileLedger& ledger_;
};

/// Returns the assignment's format, unless ANEL_FORMAT asks for the other one. An existing ledger keeps its own.
Result<OutputFormat> format_of_new_ledger() {
    const char* variable = std::getenv("ANEL_FORMAT");
    const std::string_view name = variable != nullptr ? variable : "";
    if (name.empty() || name == "classic") return OutputFormat::classic;
    if (name == "jsonl") return OutputFormat::jsonl;
    return failure(ErrorCode::bad_configuration, "ANEL_FORMAT must be classic or jsonl");
}

/// Runs the node until it is killed, or until it must stop with an error.
Result<void> run(const std::string& folder, std::uint16_t port) {
    // The ledger is the journal and output.txt. Its slow calls run on other threads, which answer through a mailbox.
    LedgerAnswers answers;
    LedgerOptions options;
    options.folder = folder;
    options.format = ANEL_TRY(format_of_new_ledger());
    options.durable = [&](Result<Round> synced) {
        answers.put(synced.transform([](Round round) -> Input { return BecameDurable{round}; }));
    };
    const auto ledger = ANEL_TRY(FileLedger::open(options));
    const auto history = ANEL_TRY(ledger->read(Round{}));
    LedgerQueue ledger_queue{*ledger, [&](Result<Input> answer) { answers.put(std::move(answer)); }};

    // Nodes find each other in a register in the same folder.
    auto nodes = ANEL_TRY(RegisterFiles::open(folder));
    NodeConfig config;
    config.self = ANEL_TRY(nodes.take_id(std::nullopt));
    config.format = ledger->format();
    config.rotation = ledger->rotation();

    // The network has a ROUTER socket for clients, one for other nodes, and a PAIR socket to each of two neighbors.
    TransportOptions sockets;
    sockets.self = config.self;
    sockets.incarnation = Incarnation{random_number()};  // tells this process from earlier ones that had its id
    sockets.key = ANEL_TRY(new_key_pair());
    sockets.bind_host = sockets.own_host = "127.0.0.1";
    sockets.client_port = port;
    sockets.find_stranger = [&](int connection) { return find_stranger(connection, folder); };
    // Leave room for the encoding of the largest batch, and of the largest token.
    sockets.client_frame_bytes_max = 2 * config.client_limits.batch_bytes;
    sockets.link_frame_bytes_max = 2 * (config.token_bytes + config.client_limits.batch_bytes);
    zmq::context_t context{socket_threads};
    const auto transport = ANEL_TRY(Transport::open(context, sockets));
    RingNetwork network{*transport, nodes};

    Node core{config, sockets.incarnation, history, std::mt19937_64{random_number()}, moment_now()};
    SmallNode host{core, network, *ledger};
    Driver driver{host, core, ledger_queue, answers};

    // The first tick makes the core look for a ring. From then on, it only reacts.
    ANEL_TRY(driver.step(Ticked{}));
    while (true) {
        bool has_answers = false;
        bool has_new_nodes = false;
        transport->wait(driver.next_wakeup() - steady_now(),
                        {{answers.descriptor(), &has_answers}, {nodes.descriptor(), &has_new_nodes}});
        ANEL_TRY(driver.begin_cycle(steady_now(), has_answers));
        for (auto& from_ring : ANEL_TRY(network.receive(has_new_nodes))) ANEL_TRY(driver.step(std::move(from_ring)));
        while (auto from_client = transport->next_from_client()) ANEL_TRY(driver.step(std::move(*from_client)));
        ANEL_TRY(driver.end_cycle(steady_now()));
    }
}

int main(int argc, char** argv) {
    const auto port = argc == 3 ? parse_number<std::uint16_t>(argv[2]) : std::nullopt;
    const auto ran =
        port ? run(argv[1], *port) : failure(ErrorCode::bad_configuration, "usage: small_node FOLDER PORT");
    print_error("{}\n", ran.error().message());
    return exit_code_of(ran.error().code);
}
