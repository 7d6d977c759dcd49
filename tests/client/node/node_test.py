"""Packs and installs the Node.js module as docs/guides/nodejs.md says, and uses it with real rings."""

import contextlib
import json
import os
import pathlib
import queue
import re
import shutil
import subprocess
import threading
import types
import unittest

import msgpack
import zmq

import anel
from tests.client.consumer_traces import check_trace
from tests.support.harness import BINARIES, REPOSITORY, TIMEOUT, check_memory, skip_file, wait_until
from tests.support.ports import free_ports
from tests.support.reading import remove_on_purpose
from tests.support.relay import fake_server, feed_client
from tests.support.ring import FAST_FAILOVER, Dealer, Ring, push_text, request_text
from tests.support.saved_files import INVALID_NODE_LISTS, NODE_LISTS, key_files

PROJECT = REPOSITORY / "build" / "node" / "project"
INSTALL, SEND, READ = re.findall(r"```\w+\n(.*?)```", (REPOSITORY / "docs/guides/nodejs.md").read_text(encoding="utf-8"), re.DOTALL)
# Evaluates each line of its input, and prints the outcome as JSON.
SHELL = """
import { createInterface } from "node:readline";
import { Client, Reader } from "anel";
let client, reader, messages, pending, isDone;
const warnings = [];
process.on("warning", ({ message }) => warnings.push(message));
const outcome = (promise) => promise.catch((error) => ({ ...error, text: String(error) }));
const send = (...messages) => Promise.all(messages.map((message) => outcome(client.send(message))));
// However long the test has taken, the client must push at once, without confirming its session first.
function asIfBusy(sending) {
  performance.now = () => 0;
  setImmediate(() => delete performance.now);
  return sending;
}
async function read(last) {
  const payloads = [];
  for await (const { payload } of reader) if (payloads.push(String(payload)) && payloads.at(-1) === last) break;
  return payloads;
}
for await (const line of createInterface({ input: process.stdin }))
  console.log(JSON.stringify((await outcome((async () => eval(line))())) ?? null));
"""


def setUpModule():
    shutil.rmtree(PROJECT, ignore_errors=True)
    PROJECT.mkdir(parents=True)
    # Exact versions keep new releases from changing the result. Those of the module are the oldest that it allows.
    needed = json.loads((REPOSITORY / "client/node/package.json").read_bytes())["dependencies"]
    versions = {name: version.lstrip("^") for name, version in needed.items()} | {"typescript": "7.1.2", "@types/node": "26.6.13"}
    for name, text in {"package.json": json.dumps({"type": "module", "dependencies": versions}), "shell.js": SHELL,
                       ".npmrc": "audit=false\nfund=false\npackage-lock=false\nprefer-offline=true\n"}.items():
        (PROJECT / name).write_text(text)
    subprocess.run(INSTALL.replace("/path/to/anel", '"$CLONE"'), shell=True, cwd=PROJECT, check=True,
                   env=os.environ | {"CLONE": str(REPOSITORY), "npm_config_cache": str(PROJECT.parent / "cache")})


@contextlib.contextmanager
def proxy(ring, change):
    """Yields an address for node 0. Each response is replaced by change(response), or is lost if that is None."""
    with ring.context.socket(zmq.DEALER) as node:
        node.linger = 0
        node.connect(ring.address(0))

        def answer(request):
            node.send_multipart([b"", request])
            response = node.poll(TIMEOUT * 1000) and change(msgpack.unpackb(node.recv_multipart()[-1]))
            return response and msgpack.packb(response)
        with fake_server(answer) as address:
            yield address


class Module(unittest.TestCase):
    def setUp(self):
        self.shell, self.answers = self.start("--no-warnings", "shell.js")

    def start(self, *arguments):
        """Returns a Node.js process, and a queue with the lines that it prints."""
        program = self.enterContext(subprocess.Popen(["node", *arguments], cwd=PROJECT, env=os.environ | {"ANEL_KEY": ""},
                                                     stdin=subprocess.PIPE, stdout=subprocess.PIPE, encoding="utf-8"))
        lines = queue.Queue()
        thread = threading.Thread(target=lambda: list(map(lines.put, program.stdout)))
        thread.start()
        self.addCleanup(thread.join)
        self.addCleanup(program.kill)
        return program, lines

    def js(self, code):
        print(code.replace("\n", " "), file=self.shell.stdin, flush=True)
        return json.loads(self.answers.get(timeout=TIMEOUT))

    def create(self, kind, addresses, **options):
        self.assertEqual(self.js(f"{kind.lower()} = new {kind}({json.dumps(addresses)}, {json.dumps(options)})"), {})

    def ring(self, nodes=1, **settings):
        """Starts a ring, and creates a client and a reader for it."""
        ring = self.enterContext(Ring(BINARIES, nodes, settings=settings, feeds=True))
        ring.wait_healthy()
        self.create("Client", f"127.0.0.1:{ring.nodes[0].port}..{ring.nodes[-1].port}")
        self.create("Reader", ring.feeds())
        return ring

    def assert_fails(self, code, error_code, unknown=False):
        error = self.js(code)
        self.assertEqual((error.get("code"), error.get("unknown")), (error_code, unknown), error)
        return error

    def assert_exits(self):
        self.shell.stdin.close()
        self.assertEqual(self.shell.wait(TIMEOUT), 0)

    def test_a_ring_that_serves_only_its_own_machine_stops_a_new_client_and_reader(self):
        for kind, fields, call in ("Client", ["", 0], "client.send('x')"), ("Reader", [], "read('x')"):
            with fake_server(lambda _: msgpack.packb([1, "reject", *fields, "needs_key", "two cures", 0])) as address:
                self.create(kind, address)
                self.assertIn("two cures", self.assert_fails(call, "needs_key")["text"])

    def test_the_programs_in_the_guide_work_and_match_the_types(self):
        ring = self.ring()
        (PROJECT / "send.js").write_text(SEND.replace("127.0.0.1:5001..5003", ring.addresses()))
        (PROJECT / "read.js").write_text(READ.replace("127.0.0.1:7001..7003", ring.feed(0)))
        sender, printed = self.start("send.js")
        self.assertEqual((sender.wait(TIMEOUT), printed.get(timeout=TIMEOUT)), (0, "1\n"))
        self.assertEqual(ring.output().rounds, [[(0, b"one")], [(0, b"two"), (0, b"three")]])
        wait_until(lambda: ring.status(0)["sessions"] == 0, "the session has ended")
        cursor, payload = self.start("read.js")[1].get(timeout=TIMEOUT).split()
        self.assertEqual((payload, self.start("read.js", cursor)[1].get(timeout=TIMEOUT).split()[1]), ("one", "two"))
        for name in "send", "read":
            shutil.copy(PROJECT / f"{name}.js", PROJECT / f"{name}.ts")
        for options in "--init", "--noEmit --skipLibCheck false --lib es2022":
            subprocess.run(["node_modules/.bin/tsc", *options.split()], cwd=PROJECT, check=True)
        self.assertEqual(json.loads((PROJECT / "node_modules/anel/package.json").read_bytes())["version"], anel.__version__)

    def test_each_message_is_stored_and_read_once_through_kills_and_freezes(self):
        # The hop delay keeps a batch in flight almost all the time.
        ring = self.ring(3, ANEL_HOP_DELAY_MS="5", **FAST_FAILOVER)
        self.js("""void (pending = Promise.all([read("end"), (async () => {
            const sends = [];
            while (!isDone) {
              for (let count = 0; count < 10; count++) sends.push(client.send(`${sends.length + 1}`));
              await new Promise((resolve) => setTimeout(resolve, 10));
            }
            return Promise.all([...sends, client.send("end")]);
        })()]))""")

        def serving():
            return ring.nodes[wait_until(lambda: ring.output().rounds, "a message is stored")[-1][-1][0]]
        for fault, cure in [("kill", "start"), ("pause", "resume")] * 2:
            getattr(node := serving(), fault)()
            wait_until(lambda: serving() is not node, "another node serves the client", step=0.2)
            getattr(node, cure)()
            ring.wait_healthy()
        read, acks = self.js("isDone = true, pending")
        self.assertEqual(read, [*map(str, range(1, len(acks))), "end"])
        self.assertEqual(ring.output().messages, [payload.encode() for payload in read])
        self.assertEqual([ack for number, ack in enumerate(acks, 1) if ack["sequence"] not in (number, None)], [])
        self.assert_exits()  # an idle client does not keep the process alive

    def test_a_batch_whose_ack_is_lost_is_stored_once(self):
        ring = self.ring()
        lossy = self.enterContext(proxy(ring, lambda response: None if response[1] == "ack" and response[6] else response))
        self.create("Client", lossy)
        self.assertEqual(self.js("send('one', 'two')"), [{"sequence": None}, {"sequence": 2}])
        self.assertEqual(ring.output().messages, [b"one", b"two"])

    def test_a_keyed_message_is_stored_once_even_if_its_ack_is_lost(self):
        ring, lost = self.ring(), []

        def lose_first_ack(response):
            return lost.append(response) if response[1] == "keyed_ack" and not lost else response
        self.create("Client", self.enterContext(proxy(ring, lose_first_ack)))
        self.assertEqual(self.js("client.send('one', {idempotencyKey: 'a'})"), {"sequence": 1})
        self.assertEqual((len(lost), request_text(ring, 0, b"key=a", b"one")), (1, "OK 1"))
        self.create("Client", ring.addresses())
        self.assert_fails("client.send('changed', {idempotencyKey: 'a'})", "idempotency_conflict")
        acks = self.js("""Promise.all([client.send('two'), client.send('one', {idempotencyKey: 'a'}),
            ...Array.from({length: 2000}, (_, number) => client.send(`${number}`, {idempotencyKey: `${number}`})), client.send('end')])""")
        messages = ring.output().messages
        self.assertEqual([messages[ack["sequence"] - 1].decode() for ack in acks], ["two", "one", *map(str, range(2000)), "end"])
        self.assertEqual(len(messages), 2003)

    def test_a_rate_limit_only_delays_keyed_messages(self):
        ring = self.ring()
        ring.anel_key("new", "web", "--rate", "50000")
        ring.wait_needs_keys(0)
        self.create("Client", ring.addresses(), keyFile=ring.key_file("web"))
        acks = self.js("Promise.all(['a', 'b', 'c', 'd'].map((key) => client.send(key.repeat(30000), {idempotencyKey: key})))")
        self.assertEqual(sorted(ack["sequence"] for ack in acks), [1, 2, 3, 4])

    def test_each_message_gets_its_sequence_from_the_runs_of_the_ack(self):
        def interleave(response):
            return [*response[:6], [10, 2, 20, 1], *response[7:]] if response[1] == "ack" else response
        self.create("Client", self.enterContext(proxy(self.ring(), interleave)))
        self.assertEqual([ack["sequence"] for ack in self.js("send('a', 'b', 'c')")], [10, 11, 20])

    def test_after_an_eviction_a_batch_whose_ack_was_lost_is_unknown_and_is_not_resent(self):
        ring, acked, evicted = self.ring(ANEL_SESSIONS="2"), threading.Event(), threading.Event()

        def lose_first_ack(response):
            if response[1] != "ack" or acked.is_set():
                return response
            acked.set()
            evicted.wait(TIMEOUT)
            return None
        self.create("Client", self.enterContext(proxy(ring, lose_first_ack)))
        self.js("void (pending = outcome(client.send('one')))")
        self.assertTrue(acked.wait(TIMEOUT))
        for name in "tea", "coffee":
            with Dealer(ring, 0, name, 7) as other:
                wait_until(lambda: other.hello()[0] == "welcome", "the table has room", step=0.2)
        # A node that still remembers the client would reject even a hello without `sent`.
        ring.stop()
        ring.nodes[0].environment["ANEL_SESSIONS"] = "10"
        ring.start()
        ring.wait_healthy()
        evicted.set()
        self.assertEqual(self.js("client.send('two')"), {"sequence": 2})
        self.assert_fails("pending", "session_retired", unknown=True)
        self.assertEqual(ring.output().messages, [b"one", b"two"])

    def test_the_eviction_of_an_idle_client_costs_no_message(self):
        ring = self.ring(ANEL_SESSIONS="1")
        self.create("Client", ring.addresses())
        self.js("client.send('one')")
        self.assertEqual(ring.anel("send", "--timeout", str(TIMEOUT), "evicts the client").returncode, 0)
        self.assertEqual(self.js("client.send('two')"), {"sequence": 3})

    def test_a_restore_is_reported_only_if_it_loses_messages_even_while_a_node_is_down(self):
        ring = self.ring(2)
        self.js("send('kept')")
        self.assertEqual(ring.anel("backup", ring.data, backup := f"{ring.folder}/backup").returncode, 0)
        ring.restore(backup)
        ring.wait_healthy()
        self.assertEqual(self.js("client.send('lost')"), {"sequence": 2})
        self.assertEqual(self.js("read('lost')"), ["kept", "lost"])
        ring.restore(backup)
        ring.wait_healthy()
        push_text(ring, 0, "other")
        self.assert_fails("read()", "other_ledger")
        ring.nodes[1].kill()
        self.assertEqual(self.js("asIfBusy(client.send('new'))"), {"sequence": 3})
        self.assertIn("sequence 2 is no longer in the ledger, and earlier ones may be gone too", self.js("warnings.join()"))
        self.js("send('later')")
        self.assertEqual(self.assert_fails("client.close()", "other_history")["lost"], {"first": None, "last": 2})
        self.assertEqual(ring.output().messages, [b"kept", b"other", b"new", b"later"])

    def test_a_restore_is_reported_to_a_client_whose_messages_all_have_keys(self):
        ring = self.ring()
        self.assertEqual(ring.anel("backup", ring.data, backup := f"{ring.folder}/backup").returncode, 0)
        self.js("client.send('lost', { idempotencyKey: 'one' })")
        ring.restore(backup)
        ring.wait_healthy()
        self.assertEqual(self.js("client.send('next', { idempotencyKey: 'two' })"), {"sequence": 1})
        self.assert_fails("client.close()", "other_history")

    def test_a_message_in_flight_reports_the_loss_and_the_next_one_is_stored(self):
        ring = self.ring()
        self.assertEqual(ring.anel("backup", ring.data, backup := f"{ring.folder}/backup").returncode, 0)
        self.js("send('lost')")
        ring.nodes[0].pause()
        self.js("void (pending = asIfBusy(outcome(client.send('in flight'))))")
        ring.nodes[0].kill()
        ring.restore(backup)
        self.assert_fails("pending", "other_history", unknown=True)
        self.assertEqual((self.js("client.send('next')"), self.js("client.close()")), ({"sequence": 1}, None))

    def test_closing_warns_if_another_reader_has_taken_over_the_name(self):
        ring = self.ring()
        self.js("send('one', 'two')")
        self.create("Reader", ring.feeds(), name="worker")
        self.js("read('one')")
        ring.anel("read", ring.data, "--reader", "worker").check_returncode()
        self.js("reader.close()")
        self.assertIn("another reader has taken over the name worker", self.js("warnings.join()"))
        self.assert_exits()

    def test_a_mix_of_messages_with_and_without_keys_shares_its_rounds(self):
        ring = self.ring()
        self.js("Promise.all(Array.from({ length: 1000 }, (_, n) => client.send(`${n}`, n % 2 ? { idempotencyKey: `${n}` } : {})))")
        numbers = list(map(int, ring.output().messages))
        self.assertEqual((sorted(numbers), [n for n in numbers if n % 2 == 0]), (list(range(1000)), list(range(0, 1000, 2))))
        rounds = {row["round"] for row in map(json.loads, ring.anel("read", ring.data, "--json").stdout.splitlines())
                  if int(row["message"]) % 2 == 0}
        self.assertEqual(len(rounds), 1)

    def test_the_client_waits_for_its_ring_instead_of_using_another_one(self):
        ring, other = self.ring(), self.ring()
        other.stop()
        self.create("Client", [ring.address(0), other.address(0)])
        self.js("send('one')")
        ring.stop()
        other.start()
        other.wait_healthy()
        self.js("warnings.length = 0, void (pending = send('two'))")
        wait_until(lambda: self.js("warnings"), "the client has tried both", step=0.1)
        ring.start()
        self.assertEqual((self.js("pending"), other.output().messages), ([{"sequence": 2}], []))

    def test_an_oversized_message_fails_alone_and_other_bytes_arrive_unchanged(self):
        ring = self.ring(ANEL_FORMAT="jsonl")
        self.create("Client", ring.addresses(), name="shop")
        outcomes = self.js("""const bytes = new Uint8Array(new SharedArrayBuffer(200)).fill(255);
            pending = send(Buffer.alloc(2 ** 20 + 1), bytes, "", "a\\r\\u2028á", ...Array(5).fill("x".repeat(2 ** 20)));
            bytes.fill(0), pending""")
        self.assertEqual([one.get("code") for one in outcomes], ["too_large"] + [None] * 8)
        first = self.js("(async () => { for await (const message of reader) return message; })()")
        self.assertEqual(first["payload"]["data"], [255] * 200)
        self.assertRegex(f"{first['clientId']} {first['time']}", r"^shop/[0-9a-f]{16} 2\d{3}-.*Z$")
        self.assertEqual(self.js(r"read('a\r\u2028á')"), ["", "a\r\u2028á"])

    def test_keys_determine_the_client_id_and_the_rate(self):
        ring = self.ring()
        ring.anel_key("new", "exact", "--ids", "only")
        ring.anel_key("new", "tea", "--rate", "200000")
        ring.wait_served("tea")
        self.js("void send('without a key')")
        wait_until(lambda: "check the keyFile option" in str(self.js("warnings")), "the client warns", step=0.1)
        self.create("Client", ring.addresses(), keyFile=ring.key_file("tea"), name="coffee")
        self.assert_fails("client.send('refused')", "wrong_name")
        self.create("Client", ring.addresses(), keyFile=ring.key_file("tea"))
        self.js("send(...Array(6).fill('x'.repeat(100000)))")
        for payload in "one", "two":  # the second client continues the session of the first
            self.create("Client", ring.addresses(), keyFile=ring.key_file("exact"))
            self.js(f"send('{payload}')")
        self.create("Reader", ring.feeds(), keyFile=ring.key_file("tea"))
        self.assertEqual([one[:3] for one in self.js("read('two')") if one != "in"], ["xxx"] * 6 + ["one", "two"])

    def test_close_waits_for_pending_messages_but_gives_up_after_its_timeout(self):
        ring = self.ring()
        self.assertEqual(self.js("pending = send('one'), client.close(Infinity).then(() => pending)"), [{"sequence": 1}])
        self.assert_fails("client.send('late')", "closed")
        self.create("Client", ring.addresses())
        self.js("send('two')")
        ring.nodes[0].pause()
        self.js("pending = asIfBusy(send(...Array(65).fill(Buffer.alloc(2 ** 20)))), new Promise((done) => setImmediate(done))")
        self.assertEqual([(one["code"], one["unknown"]) for one in self.js("client.close(10).then(() => pending)")],
                         [("closed", True)] + [("closed", False)] * 63 + [("would_block", False)])
        self.assertEqual(self.js("setTimeout(() => reader.close(), 10), read()"), [])
        self.assert_exits()

    def test_the_reader_starts_where_it_is_told_and_reports_missing_messages(self):
        ring = self.ring()
        self.js("send('one')")
        self.assertEqual(ring.anel("rotate").returncode, 0)
        self.js("send('two')")
        remove_on_purpose(pathlib.Path(ring.data, "output.000001.txt"))
        self.assertEqual(self.js("read('two')"), ["two"])
        self.create("Reader", ring.feeds(), start=1)
        self.create("Reader", ring.feeds(), start=self.assert_fails("read()", "removed")["resume"])
        self.assertEqual(self.js("read('two')"), ["two"])
        self.create("Reader", ring.feeds(), start="end")
        self.assertEqual(self.js("setInterval(send, 50, 'new'), read('new')"), ["new"])

    def check_trace(self, name):
        test = self

        class NodeReader:
            """Has the interface of anel.Reader."""

            def __init__(self, feeds, **options):
                test.create("Reader", feeds, **{key: value for key, value in options.items() if value is not None})
                test.js("messages = reader[Symbol.asyncIterator](), pending = null")

            def read(self, timeout):
                found = test.js(f"""pending ??= messages.next(), Promise.race([pending.then(({{ value }}) => value),
                    new Promise((resolve) => setTimeout(resolve, {timeout * 1000}).unref())])
                    .then((one) => one && (pending = null, {{ sequence: one.sequence, cursor: one.cursor }}))""")
                if found and "code" in found:
                    raise anel.Unreadable(found["code"], found["text"], found.get("resume"))
                return found and types.SimpleNamespace(**found)

            def done(self, timeout):
                done = test.js(f"reader.done({timeout * 1000})")
                if isinstance(done, dict):
                    raise anel.Unreadable(done["code"], done["text"])
                return done

            def close(self):
                test.js("reader.close()")
        check_trace(self, name, lambda: Ring(BINARIES, 1, feeds=True), [NodeReader])

    def test_the_reader_follows_the_shared_traces(self):
        for name in "names", "restores", "folders":
            self.check_trace(name)
        self.assertIn("moved the reader NodeReader back from sequence 6 to 1", self.js("warnings"))
        self.assert_exits()

    def test_a_name_is_committed_after_the_loop_and_an_outage_does_not_hold_up_the_program(self):
        ring = self.ring()
        self.js("send('one', 'two', 'three')")
        self.create("Reader", ring.feeds(), name="worker")
        self.assertEqual(self.js("read('two')"), ["one", "two"])
        self.assertIs(self.js("reader.close(), reader.done()"), True)
        self.create("Reader", ring.feeds(), name="worker")
        self.assertEqual(self.js("read('three')"), ["three"])
        ring.stop()
        self.assertIs(self.js("reader.done(300)"), False)
        self.js("client.close(0)")
        self.assert_exits()

    def test_a_removed_name_ends_the_loop(self):
        ring = self.ring()
        self.create("Reader", ring.feeds(), name="worker")
        self.js("pending = outcome(read()), 0")
        wait_until(lambda: ring.anel("reader", "remove", "worker", ring.data).returncode == 0, "the name exists")
        self.js("send('one')")
        self.assert_fails("pending", "name_refused")
        self.assertIn("not a valid reader name", self.js("new Reader('a:1', { name: 'a/b' })")["text"])

    def test_on_replicas_the_name_is_stored_on_the_first_feed_alone(self):
        ring = self.ring()
        self.js("send('one')")
        commits = []

        def replica(number, refusals):
            ask = self.enterContext(feed_client(ring.feed(0)))

            def answer(frame):
                _, kind, *fields = msgpack.unpackb(frame)
                if kind != "commit":
                    return msgpack.packb([1, *ask(kind, *fields)])
                if refusals:
                    return msgpack.packb([1, "reject", refusals.pop(), "not now", 0])
                commits.extend([number] if fields[1] else [])
                return msgpack.packb([1, "committed", fields[1], 1])
            return self.enterContext(fake_server(answer))
        self.create("Reader", [replica(0, ["unreadable"] * 2), replica(1, [])], name="worker")
        self.assertEqual((self.js("read('one')"), self.js("reader.done()"), set(commits)), (["one"], True, {0}))

    def test_the_reader_leaves_a_feed_that_lags_or_skips_messages(self):
        ring = self.ring()
        self.js("send('one')")
        feeds = [self.enterContext(fake_server(lambda _, rows=rows: msgpack.packb([1, "messages", ":0:", 0, rows])))
                 for rows in ([], [[2, 1, 0, 0, b"two", ":2:"]])]
        self.create("Reader", [*feeds, ring.feed(0)], start=1)
        self.assertEqual(self.js("read('one')"), ["one"])

    def test_a_node_that_cannot_be_reached_is_named_with_the_reason(self):
        """A refused connection that had to time out would be reported as "no answer"."""
        ring, (port,) = self.ring(), free_ports(1)
        unreachable = [f"127.0.0.1:{port}", "no..name:1"]
        self.create("Client", [*unreachable, ring.address(0)])
        self.assertIn("sequence", self.js("client.send('third node')"))
        self.create("Client", unreachable)
        self.js("void send('nowhere')")
        warning = wait_until(lambda: self.js("warnings"), "the client warns", step=0.1)[-1]
        self.assertRegex(warning, f"{port}: cannot connect.*cannot resolve the host name 'no..name'")
        self.js("client.close(0)")
        self.assert_exits()

    def test_a_host_name_with_only_an_ipv6_address_is_reached(self):
        if subprocess.run(["unshare", "--map-root-user", "--mount", "true"], check=False).returncode != 0:
            self.skipTest("this user cannot create a mount namespace")
        with Ring(BINARIES, 1, settings={"ANEL_BIND": "::1"}) as ring:
            (PROJECT / "hosts").write_text("::1 ring.internal\n")
            (PROJECT / "ipv6.js").write_text(SEND.replace("127.0.0.1:5001..5003", f"ring.internal:{ring.nodes[0].port}"))
            subprocess.run(["unshare", "--map-root-user", "--mount", "sh", "-c", "mount --bind hosts /etc/hosts && exec node ipv6.js"],
                           cwd=PROJECT, timeout=TIMEOUT, check=True)
            self.assertEqual(len(ring.output().messages), 3)

    def test_a_full_queue_of_short_messages_takes_64_mib(self):
        self.shell, self.answers = self.start("--no-warnings", "--expose-gc", "shell.js")
        self.create("Client", f"127.0.0.1:{free_ports(1)[0]}")
        used = "gc(), process.memoryUsage().heapUsed + process.memoryUsage().arrayBuffers"
        before = self.js(used)
        self.js("""(async () => { while (!isDone) await void client.send("x".repeat(100)).catch(() => (isDone = true)); })()""")
        check_memory("a full queue in Node.js, MiB", (self.js(used) - before) / 2**20, 64 * 1.15)

    def test_key_files_and_lists_of_nodes_are_read_as_in_the_other_libraries(self):
        ring = self.ring()
        for nodes in NODE_LISTS:
            self.create("Client", nodes.format(ring.addresses()))
            self.assertIn("sequence", self.js("client.send('x').finally(() => client.close())"), nodes)
        for nodes in INVALID_NODE_LISTS:
            self.assertIn("TypeError", self.js(f"new Client({json.dumps(nodes.format(ring.addresses()))})")["text"], nodes)
        ring = self.enterContext(Ring(BINARIES, 1, keys=["shop"]))
        path = pathlib.Path(ring.folder, "saved.key_secret")
        accepted, refused = key_files(pathlib.Path(ring.key_file("shop")).read_bytes())
        for name, data in (accepted | refused).items():
            path.write_bytes(data)
            sent = self.js(f"client = new Client('{ring.addresses()}', {{ keyFile: '{path}' }}), client.send('x').finally(() => client.close())")
            self.assertIn("sequence" if name in accepted else "TypeError", str(sent), name)

    def test_mistakes_are_explained(self):
        ring = self.ring()
        for code, text in {"new Client('a:2..1')": "HOST:FIRST..LAST", "new Client()": "HOST:PORT",
                           "new Client('a:1', 'shop')": "{ name, keyFile }", "new Client('a:1', {name: ''})": "1 to 47 bytes",
                           "new Client('a:1', {keyFile: '/dev/null'})": "anel key new", "client.send({})": "a string",
                           "client.send('', {idempotencyKey: ''})": "1 to 255", "client.send('', {key: 'k'})": "{ idempotencyKey }",
                           "new Reader('a:1', {cursor: ':1:'})": "{ start, name, keyFile }", "new Reader('a:1', {start: 0})": "1 or more",
                           f"new Client('{ring.feed(0)}').send('')": "feed",
                           f"reader = new Reader('{ring.address(0)}'), read()": "client port"}.items():
            self.assertIn(text, self.js(code)["text"])


if __name__ == "__main__":
    if not shutil.which("npm"):
        skip_file("npm is not installed")
    unittest.main()
