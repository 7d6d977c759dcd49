"""Tests a node's HTTP endpoints: health, status, metrics, and the data for the status page."""

import contextlib
import functools
import json
import os
import re
import socket
import time
import unittest

import msgpack
import zmq

from tests.support.attackers import Attack, endless_request
from tests.support.load import read_output
from tests.support.process import (BINARIES, REPOSITORY, TIMEOUT, TIMEOUT_MS, Dealer, Ring, is_stopped, main, push_text,
                                   report_figure, wait_until)
from tests.support.status_page import wait_picture

PAGES = [REPOSITORY / "docs" / f"{name}.md" for name in ("guides/monitoring", "reference/alerts", "reference/metrics")]
FEED_METRICS = ("connections", "waiting", "round", "answers_total", "bytes_total", "refused_total", "dropped_total")


class Http(unittest.TestCase):
    def test_a_node_serves_the_health_status_and_page_endpoints(self):
        with Ring(BINARIES, 1, http=True) as ring:
            ring.wait_healthy()
            push_text(ring, 0, "counted")
            self.assertEqual(json.loads(ring.get("/status")[2])["sequence"], 1)
            for path in ("/healthz", "/readyz"):
                self.assertEqual(ring.get(path)[0::2], (200, "operational\n"))
            self.assertEqual(ring.get("/status?a=b")[0], 200)
            self.assertEqual(ring.get("/nothing")[0], 404)
            self.assertEqual(ring.get("/", method="POST")[0], 405)
            status, headers, page = ring.get("/")
            self.assertEqual(status, 200)
            self.assertIn("default-src 'none'", headers["Content-Security-Policy"])
            self.assertNotRegex(page, r"(?:src|href)=\"(?:https?:)?//", "the page needs nothing from elsewhere")
            for path in re.findall(r"(?:src|href)=\"(/[^\"]*)\"", page):
                self.assertEqual(ring.get(path)[0], 200, path)

    def test_a_node_without_a_ring_is_alive_but_not_ready(self):
        with Ring(BINARIES, 3, http=True) as ring:
            ring.wait_healthy()
            for node in ring.nodes[1:]:
                node.pause()
            ring.nodes[0].kill()
            ring.nodes[0].environment["ANEL_TOKEN_TIMEOUT_MS"] = "60000"  # it waits twice as long for the others
            ring.nodes[0].start()
            self.assertNotEqual(ring.status(0)["state"], "operational")
            self.assertEqual((ring.get("/readyz")[0], ring.get("/healthz")[0]), (503, 200))
            for node in ring.nodes:
                node.kill()

    def test_the_page_is_local_only_by_default(self):
        # 127.0.0.2 is another address of this machine: who listens everywhere answers there, too.
        for bind, reached in ((None, False), ("*", True)):
            settings = {"ANEL_BIND": "*"} | ({"ANEL_HTTP_BIND": bind} if bind else {})
            with self.subTest(bind=bind), Ring(BINARIES, 1, settings=settings, http=True) as ring:
                ring.wait_healthy()
                self.assertEqual(ring.get("/healthz")[0], 200)
                with socket.create_connection(("127.0.0.2", ring.nodes[0].port), timeout=TIMEOUT):
                    pass
                with socket.socket() as elsewhere:
                    refused = elsewhere.connect_ex(("127.0.0.2", ring.http[0]))
                self.assertEqual(refused == 0, reached)

    def test_a_viewer_on_another_machine_needs_the_token(self):
        with Ring(BINARIES, 1, http=True) as ring:
            ring.wait_healthy()
            link = ring.anel("status", "--page", ring.data).stdout.strip()
            token = link.partition("?token=")[2]
            self.assertEqual(link, f"http://127.0.0.1:{ring.http[0]}/?token={token}")
            self.assertRegex(token, r"^[0-9a-f]{32}$")
            # What a proxy tells, a name that leads to this machine, and what a browser says of a page that asks.
            for others in ({"X-Forwarded-For": "192.0.2.1"}, {"Host": "anel.example.org"}):
                def status(path, _others=others, **headers):
                    return ring.get(path, headers=_others | headers)[0]
                with self.subTest(others):
                    self.assertEqual([status(path) for path in ("/", "/status", "/metrics", "/picture", "/nothing")], [401] * 5)
                    self.assertEqual([status(path) for path in ("/healthz", "/readyz")], [200, 200])
                    self.assertEqual(status("/metrics", Authorization=f"Bearer {token}"), 200)
                    self.assertEqual(status("/metrics", Authorization=f"Bearer {token[1:]}0"), 401)
                    self.assertEqual(status("/", Cookie=f"theme=dark; anel_token={token}; a=b"), 200)
                    self.assertEqual(status("/", Cookie="anel_token=; a=b"), 401)
            self.assertIn("anel status --page", ring.get("/", headers={"Host": "anel.example.org"})[2])
            self.assertEqual(ring.get("/status", headers={"Host": f"localhost:{ring.http[0]}"})[0], 200)
            with open(os.path.join(ring.data, ".anel", "page.token"), "w", encoding="ascii"):
                pass
            self.assertIn("page.token is too short", ring.anel("status", "--page", ring.data).stderr)
            self.assertEqual(ring.get("/", headers={"Host": "anel.example.org", "Cookie": "anel_token="})[0], 401)
            for mode, expected in (("no-cors", 403), ("navigate", 200)):
                site = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": mode}
                self.assertEqual(ring.get("/status", headers=site)[0], expected)
            with socket.create_connection(("127.0.0.1", ring.http[0])) as other:
                other.sendall(b"POST / HTTP/1.1\r\n\r\n")
                self.assertEqual(other.recv(12, socket.MSG_WAITALL), b"HTTP/1.1 405")
            metrics = ring.metrics()
            self.assertEqual([metrics[f"anel_http_{why}_total"] for why in ("without_token", "other_site", "malformed")], [16, 1, 1])

    def test_the_metrics_are_valid_and_documented(self):
        with Ring(BINARIES, 1, http=True) as ring:
            ring.wait_healthy()
            with Dealer(ring, 0, "counter", 7) as client:
                client.hello()
                client.push(1, [[0, b"one"], [0, b"two"], [0, b"three"]])
                client.receive_ack(3)
            push_text(ring, 0, "four")
            ring.anel("read", ring.data, "--reader", "billing").check_returncode()
            wait_until(lambda: "anel_reader_sequence" in ring.get("/metrics")[2], "the node has seen the reader")
            text = ring.get("/metrics")[2]
            metrics = ring.metrics()
        self.assertEqual(metrics["anel_messages_decided_total"], 4)
        self.assertEqual(metrics["anel_ack_latency_seconds_count"], 2)
        self.assertEqual(metrics['anel_ack_latency_seconds_bucket{le="+Inf"}'], 2)
        self.assertGreater(metrics["anel_ack_latency_seconds_sum"], 0)
        self.assertEqual(metrics["anel_batch_messages_sum"], 4)
        self.assertEqual(metrics['anel_batch_messages_bucket{le="1"}'], 1)
        self.assertEqual(metrics['anel_batch_messages_bucket{le="3"}'], 2)
        self.assertEqual(metrics["anel_round_messages_sum"], 4)
        self.assertGreater(metrics["anel_fsync_seconds_count"], 0)
        self.assertAlmostEqual(metrics["anel_start_time_seconds"], time.time(), delta=120)
        documented = {name.removesuffix("_bucket") for page in PAGES
                      for name in re.findall(r"[`(](anel_(?!gateway_)[a-z_]+)", page.read_text(encoding="utf-8"))}
        documented.remove("anel_backup_age_seconds")  # it appears with the first backup; store.backup checks it
        documented.remove("anel_upload_age_seconds")  # likewise; docs.offsite checks it
        documented.remove("anel_idempotency_window_seconds")  # it needs a full table; ring.core.idempotency checks it
        self.assertGreater(len(documented), 20)
        self.assertLessEqual(documented, set(re.findall(r"^# TYPE (anel_\w+)", text, re.MULTILINE)))

    def test_the_token_lap_time_is_measured(self):
        with Ring(BINARIES, 3, http=True) as ring:
            ring.wait_healthy()
            push_text(ring, 1, "a round")
            counts = [ring.metrics(node)["anel_lap_seconds_count"] for node in range(3)]
            self.assertGreater(sum(counts), 0, counts)

    def test_the_feed_exports_reader_metrics(self):
        with Ring(BINARIES, 1, feeds=True, http=True) as ring:
            feed_port = ring.feed_port(0)
            ring.wait_healthy()
            push_text(ring, 0, "for a reader")
            output = read_output(ring)

            def figure(name):
                return ring.metrics()[f"anel_feed_{name}"]
            self.assertEqual([figure(name) for name in FEED_METRICS], [0] * len(FEED_METRICS))
            reader = ring.context.socket(zmq.DEALER)
            reader.linger = 0
            reader.connect(f"tcp://127.0.0.1:{feed_port}")

            def ask(frame):
                reader.send(frame)
                self.assertTrue(reader.poll(TIMEOUT_MS), "the feed answers")
                return msgpack.unpackb(reader.recv())
            _, _, cursor, _, [[last_round, *_, data]] = ask(msgpack.packb([1, "read", ":0:", 1000]))
            self.assertEqual(data, output)
            self.assertEqual(ask(msgpack.packb([1, "rubbish"]))[1:3], ["reject", "malformed"])
            counted = {"connections": 1, "answers_total": 1, "bytes_total": len(output), "refused_total": 1,
                       "round": last_round}
            wait_until(lambda: {name: figure(name) for name in counted} == counted, "all of it is counted")
            reader.send(msgpack.packb([1, "read", cursor, 1000]))
            wait_until(lambda: figure("waiting") == 1, "it waits for more")
            self.assertTrue(reader.poll(TIMEOUT_MS), "and is told that there is none")
            wait_until(lambda: figure("waiting") == 0, "nobody waits")
            reader.close()
            wait_until(lambda: figure("connections") == 0, "the reader has gone")
            self.assertEqual((figure("answers_total"), figure("bytes_total")), (1, len(output)))

    def test_the_picture_endpoint_shows_the_whole_ring_from_any_node(self):
        with Ring(BINARIES, 3, http=True) as ring:
            ring.wait_healthy()
            until = functools.partial(wait_picture, ring.http[2], token=ring.search_token())
            seen = until(lambda one: all(node["answers"] for node in one["nodes"]), "every node answers")
            self.assertEqual([node["status"]["node"] for node in seen["nodes"]], [0, 1, 2])
            self.assertEqual(seen["served_by"], 2)
            push_text(ring, 0, "for the viewer")
            until(lambda one: "Mensagem: for the viewer" in one["output"]["lines"], "the line is shown")
            ring.nodes[1].kill()
            ring.wait_healthy([0, 2])  # otherwise no view might lack it, and then none would say that it joined
            seen = until(lambda one: not one["nodes"][1]["answers"], "the killed node is silent")
            before = seen["views"][-1]["epoch"]
            ring.nodes[1].start()
            seen = until(lambda one: all(node["answers"] and node["status"]["members"] == [0, 1, 2]
                                         for node in one["nodes"]), "it is back")
            # On a busy machine it may take several views.
            self.assertIn("node 1 joined", str([view["why"] for view in seen["views"] if view["epoch"] > before]))

    def test_the_picture_endpoint_shows_the_open_round_with_its_votes_and_bids(self):
        """The token stops at a frozen node."""
        with Ring(BINARIES, 3, http=True) as ring:
            ring.wait_healthy()
            for node in range(3):
                push_text(ring, node, "opens the node's session, which takes a lap of its own")
            opener, = wait_until(lambda: [node for node in range(3) if ring.status(node)["parked"]][:1], "the token is parked")
            bidder, last = (opener + 1) % 3, (opener + 2) % 3
            until = functools.partial(wait_picture, ring.http[bidder], token=ring.search_token())
            until(lambda one: one["token"], "the first lap was seen")
            ring.nodes[last].pause()
            wait_until(lambda: is_stopped(ring.nodes[last]), "the last node is stopped")
            with ring.context.socket(zmq.DEALER) as client:
                client.linger = 0
                client.connect(ring.address(bidder))
                client.send(b"on its way")
                seen = until(lambda one: (one["token"]["open"] or {}).get("bids"), "a bid is on the token")
                self.assertRegex(seen["token"]["open"]["bids"][0].pop("earliest"), r"^\d{16}$")
                self.assertEqual(seen["token"]["open"], {"candidate": bidder, "votes": [bidder],
                                                         "bids": [{"node": bidder, "frames": 1}]})
                self.assertNotIn("Mensagem: on its way", seen["output"]["lines"])
                ring.nodes[last].resume()
                self.assertTrue(client.poll(20_000), "the round is closed")
                self.assertEqual(client.recv(), b"OK 4")

            def rests(one):
                holders = [node["id"] for node in one["nodes"] if node["answers"] and node["status"]["parked"]]
                return holders and "Mensagem: on its way" in one["output"]["lines"] and one["token"]["open"] is None
            until(rests, "the round is written, and the token rests with no bid")

    def test_health_checks_stay_fast_with_many_browsers_and_a_frozen_node(self):
        with Ring(BINARIES, 2, http=True) as ring, contextlib.ExitStack() as connections:
            def connect():
                return connections.enter_context(socket.create_connection(("127.0.0.1", ring.http[0]), timeout=TIMEOUT))
            ring.wait_healthy()
            ring.nodes[1].pause()  # each new picture waits for it
            for _ in range(6):
                connect()  # and says nothing
            browsers = [connect() for _ in range(20)]
            for browser in browsers:
                browser.sendall(b"GET /picture HTTP/1.1\r\n\r\n")
            begun = time.monotonic()
            self.assertEqual(ring.get("/healthz")[0], 200)
            report_figure("seconds of a health check beside 20 browsers", time.monotonic() - begun)
            self.assertEqual({browser.recv(12, socket.MSG_WAITALL) for browser in browsers}, {b"HTTP/1.1 200"})

    def test_a_node_shows_lost_peers_to_a_browser_that_connects_later(self):
        with Ring(BINARIES, 3, http=True) as ring:
            ring.wait_healthy()
            for node in ring.nodes[:2]:
                node.kill()
            ring.wait_healthy([2])
            seen = wait_picture(ring.http[2], bool, "there is a picture")
            self.assertEqual([(node["id"], node["answers"]) for node in seen["nodes"]], [(0, False), (1, False), (2, True)])

    def test_health_checks_stay_fast_despite_unfinished_requests(self):
        with Ring(BINARIES, 1, http=True) as ring:
            ring.wait_healthy()
            tasks = f"/proc/{ring.nodes[0].process.pid}/task"
            threads = len(os.listdir(tasks))
            with Attack(ring.nodes[0].port, *[endless_request] * 40, http_port=ring.http[0]) as attack:
                for _ in range(50):
                    self.assertEqual(ring.get("/healthz")[0], 200)
                wait_until(lambda: attack.disconnects > 0, "requests without an end are cut")
                self.assertLess(len(os.listdir(tasks)), threads + 4, "requests get no threads of their own")

    def test_http_requests_have_time_and_size_limits(self):
        with Ring(BINARIES, 1, http=True) as ring:
            def answer_to(request):
                with socket.create_connection(("127.0.0.1", ring.http[0]), timeout=TIMEOUT) as one:
                    one.sendall(request)
                    head, _, body = one.recv(65536).decode().partition("\r\n\r\n")
                    return int(head.split()[1]), body
            ring.wait_healthy()
            cookies = b"GET /healthz HTTP/1.1\r\nCookie: a=%s\r\n\r\n"
            self.assertEqual(answer_to(cookies % (b"b" * 20_000)), (200, "operational\n"))
            self.assertEqual(answer_to(cookies % (b"b" * 40_000)), (431, "the request headers are too large; the limit is 32768 bytes\n"))
            self.assertEqual(answer_to(b"GET /healthz HTTP/1.1\r\n" + b"Accept: text/plain\r\n" * 2000 + b"\r\n")[0], 431)
            self.assertEqual(answer_to(b"hello, ring\r\n\r\n"), (400, "this is not an HTTP request: bad method\n"))
            self.assertEqual(answer_to(b"HEAD /healthz HTTP/1.1\r\n\r\n"), (200, ""))
            with Attack(ring.nodes[0].port, endless_request, http_port=ring.http[0]) as attack:
                wait_until(lambda: attack.disconnects > 0, "a request without an end is cut even if nobody else waits")

    def test_health_checks_stay_fast_after_a_burst_of_unfinished_requests(self):
        with Ring(BINARIES, 1, http=True) as ring, contextlib.ExitStack() as connections:
            def ask(request):
                one = connections.enter_context(socket.create_connection(("127.0.0.1", ring.http[0]), timeout=TIMEOUT))
                one.sendall(request)
                return one
            ring.wait_healthy()
            ring.nodes[0].pause()  # so that it finds them all at once
            for _ in range(120):
                ask(b"GET /status HTTP/1.1\r\n")
            health = ask(b"GET /healthz HTTP/1.1\r\n\r\n")
            ring.nodes[0].resume()
            begun = time.monotonic()
            self.assertEqual(health.recv(12), b"HTTP/1.1 200")
            report_figure("seconds of a health check after unfinished requests", time.monotonic() - begun)


if __name__ == "__main__":
    main()
