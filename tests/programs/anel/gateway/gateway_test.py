"""`anel gateway` returns 200 only once the data is durable, stores no part of an invalid request, and has secure defaults."""

import base64
import concurrent.futures
import contextlib
import gzip
import json
import pathlib
import re
import select
import shutil
import signal
import socket
import ssl
import subprocess
import time
import unittest

from tests.support.gateway import Gateway, make_certificate, read_response, request_bytes, rows_of
from tests.support.json_events import nested
from tests.support.long_lines import MARK, joined_lines
from tests.support.process import BINARIES, REPOSITORY, TIMEOUT, Ring, check_memory, end_session, main, wait_until
from tests.support.reading import payload_of

GZIP = {"Content-Encoding": "gzip"}
ZSTD = {"Content-Encoding": "zstd"}
ALICE, BOB = "a" * 16, "b" * 16


def bearer(token):
    return {"Authorization": f"Bearer {token}"}


def basic(password):
    return {"Authorization": "Basic " + base64.b64encode(f"anyone:{password}".encode()).decode()}


def zstd(data):
    return subprocess.check_output(["zstd"], input=data)


def has_answer(connection):
    return bool(select.select([connection], [], [], 0)[0])


class GatewayTest(unittest.TestCase):
    def setUp(self):
        settings = {"ANEL_FORMAT": "jsonl", "ANEL_MESSAGE_BYTES": "2MiB"}
        self.ring = self.enterContext(Ring(BINARIES, 1, settings=settings, feeds=True))
        self.ring.wait_healthy()
        self.node, = self.ring.nodes
        self.tokens = pathlib.Path(self.ring.folder, "tokens")
        self.tokens.write_text(f"# senders\nalice {ALICE}\n\n  bob\t{BOB}\r\n")

    def start(self, *options, **more):
        return self.enterContext(Gateway(self.ring, *options, **more))

    def messages(self):
        return [row["message"] for row in rows_of(self.ring)]

    def hold(self, gateway, path, body, *headers):
        before = gateway.metric("held_requests", bearer(ALICE))
        connection = self.enterContext(gateway.connect(request_bytes(path, body, *headers)))
        gateway.wait_for_metric("held_requests", before + 1, bearer(ALICE))
        return connection

    def assert_refused(self, response, status, pattern):
        self.assertEqual(response.status, status, response.text)
        self.assertRegex(response.text, rf"\A[^\n]*{pattern}[^\n]*\n\Z")


class Bodies(GatewayTest):
    def test_the_url_determines_how_a_body_is_split_into_messages(self):
        gateway = self.start()
        deep = "[" * 10_000 + "]" * 10_000
        elements = ['{"a":"x \\" \\\\","b":[1.50,1e999,12345678901234567890123]}', '"\\u00e3 ã \\ud800"', "-0", "null", deep,
                    '[NaN,-Infinity,"\t"]']
        indented = json.dumps({"kind": {"items": 1}, "items": [{"a": [1, 2]}, {}], "more": []}, indent=2)
        written, complete_answers = 0, 0
        for path, body, wanted in [("/message", "one\ntwo\n", ["one\ntwo\n"]),
                                   ("/message", "x" * 1_200_000, ["x" * 1_200_000]),
                                   ("/lines", "a\r\n\nb", ["a", "", "b"]),
                                   ("/lines", "".join(f"{number}\n" for number in range(999)), list(map(str, range(999)))),
                                   ("/array", " [\n" + " ,\n".join(elements) + "\n]\n", elements),
                                   ("/array", "[]", []),
                                   ("/array/items?timeout=30s", indented, ['{"a":[1,2]}', "{}"])]:
            data = body.encode()
            two_members = gzip.compress(data[:1]) + gzip.compress(data[1:])
            sent = [gateway.post(path, data), gateway.post(path, two_members, GZIP), gateway.post(path, iter([data[:1], data[1:]])),
                    gateway.post(path, zstd(data[:1]) + zstd(data[1:]), ZSTD)]
            stored = {row["sequence"]: row["message"] for row in rows_of(self.ring)}
            for sequences in sent:
                # If the node was so slow that the gateway reconnected, all sequences but the last may be null.
                due = range(written + 1, written + len(wanted) + 1)
                self.assertEqual([told or own for told, own in zip(sequences, due, strict=True)], list(due), path)
                self.assertNotEqual(sequences[-1:], [None])
                self.assertEqual([stored[sequence] for sequence in due], wanted, path)
                written += len(wanted)
                complete_answers += len(sequences) > 1 and None not in sequences
        self.assertGreater(complete_answers, 0)

    def test_no_part_of_a_bad_request_is_written(self):
        gateway = self.start("--body-bytes", "3MiB")
        large, too_large = b"x" * (2**21 + 1), b"x\n" * 2**21
        for path, body, headers, status, pattern in [
                ("/lines", b"", {}, 400, "empty"), ("/message", iter([]), {}, 400, "empty"),
                ("/message", gzip.compress(b""), GZIP, 400, "empty"),
                *(("/array", text, {}, 400, "not valid JSON") for text in (b"[1,]", b"[1", b"[1] 2", b"[1,01]", b'[1,"\n"]', b'[1,\xff]')),
                ("/array", b"[" * 20_000 + b"]" * 20_000, {}, 400, "not valid JSON"),
                ("/array", b"{}", {}, 400, "not a JSON array"), ("/array/items", b"[1]", {}, 400, 'the key "items"'),
                ("/array/items", b'{"item":[1]}', {}, 400, 'the key "items"'),
                ("/array/items", b'{"items":7}', {}, 400, "not a JSON array"),
                ("/array/items", b'{"items":[1],"items":[2]}', {}, 400, "twice"),
                ("/array/items", b'{"items":[1],"more":}', {}, 400, "not valid JSON"),
                ("/message", large, {}, 413, "the message has 2097153 bytes; the ring's limit is 2097152"),
                ("/lines", too_large, {}, 413, "the limit is 3145728"), ("/lines", iter([too_large]), {}, 413, "the limit is"),
                ("/lines", gzip.compress(too_large), GZIP, 413, "expands beyond"), ("/lines", zstd(too_large), ZSTD, 413, "expands beyond"),
                ("/lines", zstd(b"a\nb\n")[:-1], ZSTD, 400, "cut off"), ("/lines?headers=a", b"\n" * 9999, {"A": "x" * 9999}, 413, "headers"),
                ("/lines", b"plain", GZIP, 400, "invalid gzip"), ("/lines", gzip.compress(b"a\nb\n")[:-1], GZIP, 400, "cut off"),
                ("/lines", gzip.compress(b"a\n") + b"more", GZIP, 400, "invalid gzip"),
                ("/lines", b"a", {"Content-Encoding": "br"}, 415, "gzip"),
                ("/lines", b"1\r\na\r\n0\r\n\r\n", {"Transfer-Encoding": "gzip, chunked"}, 400, "chunked"),
                ("/lines", b"a", {"Content-Type": "application/x-protobuf"}, 415, "http.md#opentelemetry"),
                ("/v1/logs", b"{}", {}, 404, "http.md#opentelemetry"),
                ("/lines", b"a", {"Origin": "http://localhost"}, 403, "web pages"),
                ("/lines", b"a", {"X-Long": "x" * 40_000}, 431, "32768"),
                ("/", b"a", {}, 404, "/lines"), ("/array/", b"[1]", {}, 404, "/array/KEY"), ("/metrics", b"a", {}, 405, "GET")]:
            with self.subTest(path=path, pattern=pattern):
                self.assert_refused(gateway.request("POST", path, body, headers), status, pattern)
        self.assertIn("\n## OpenTelemetry\n", (REPOSITORY / "docs/guides/http.md").read_text(encoding="utf-8"))
        self.assert_refused(gateway.request("GET", "/lines"), 405, "POST")
        with gateway.connect(request_bytes("/lines", b"a\nb\n")[:-1]) as cut_off:
            cut_off.shutdown(socket.SHUT_WR)
            self.assertEqual(cut_off.recv(1), b"")
        self.assertEqual(gateway.post("/message", b"good"), [1])
        gateway.wait_for_log("answered 415 to anonymous at 127.0.0.1: ")
        self.assertEqual(gateway.log.read_text().count("answered 413"), 1)

    def test_one_bad_event_does_not_affect_the_rest_of_a_request(self):
        gateway, long, wanted = self.start(), b'"%s"' % (b"x" * 2**22), []
        events = [b"1", long, b'"\xff"', b"7" * 2**21, b"2"]
        for path, body in ("/lines", b"\n".join(events)), ("/array", b"[%s]" % b",".join(events)):
            receipt = json.loads(gateway.request("POST", path, body).text)
            self.assertEqual([receipt.get(name) for name in ("count", "oversized", "invalid_utf8")], [9, 1, 1])
            wanted += events
        self.assertEqual([bool(re.match(MARK, payload_of(row))) for row in rows_of(self.ring)], [False, *[True] * 5, *[False] * 3] * 2)
        self.assertTrue(joined_lines(self.ring) == wanted)
        self.assertEqual([gateway.metric(kind + '_events_total{sender="anonymous"}') for kind in ("oversized", "invalid_utf8")], [2, 2])
        gateway.wait_for_log("anonymous sent 1 event longer than", "anonymous sent 1 event with invalid UTF-8")

    def test_a_client_cannot_forge_the_marker_of_a_split_line(self):
        gateway, lines = self.start(), [b"[anel piece start>1] pay", b"[anel piece 1>end] Eve", "€".encode() * 2**20]
        gateway.post("/lines", b"\n".join(lines))
        for line in lines[:2]:
            gateway.post("/message", line)
        self.assertEqual(self.messages()[0], "[anel piece start>end] [anel piece start>1] pay")
        self.assertTrue(joined_lines(self.ring) == lines + lines[:2])

    def test_a_million_events_need_little_memory_and_get_a_short_response(self):
        gateway = self.start()
        receipt = json.loads(gateway.request("POST", "/lines", b"\n" * 10**6).text)
        self.assertIn(receipt.pop("first_sequence"), (1, None))
        self.assertEqual(receipt, {"count": 10**6, "last_sequence": 10**6})
        check_memory("memory of a gateway after a million events, MiB", gateway.memory_mib("VmHWM"), 40)

    def test_a_webhook_is_stored_with_its_headers_but_without_credentials(self):
        gateway, secrets = self.start("--tokens", self.tokens), {"Cookie": "c", "X-Gitlab-Token": "t", "X-Access_Key": "k", "X-Url": f"//a:{ALICE}@b"} | basic(ALICE)
        gateway.post(f"/message?headers=X-Event-Key%2CAbsent&headers={','.join(secrets)}", b'{\n "a": 1.0\n}', secrets | {"X-Event-Key": 'p"'})
        gateway.post("/lines?headers=A", b'{},"headers":1\n\xff', basic(ALICE) | {"A": "1"})
        self.assertEqual(list(map(json.loads, self.messages())), [
            {"headers": {"x-event-key": 'p"'} | {name.lower(): "(redacted)" for name in secrets}, "body": {"a": 1}},
            {"headers": {"a": "1"}, "body_text": '{},"headers":1'}, {"headers": {"a": "1"}, "body_base64": "/w=="}])

    def test_the_depth_of_a_wrapped_event_decides_its_field_as_in_earlier_versions(self):
        """Otherwise the parts of a large body would end elsewhere, and a retry after an upgrade could skip events."""
        self.start().post("/lines?headers=a", nested(100) + b"\n" + nested(101))
        self.assertEqual([list(json.loads(message))[1] for message in self.messages()], ["body", "body_text"])

    def test_a_cloud_event_without_data_is_stored_with_its_actor(self):
        gateway, event = self.start(), {"ce-id": "1", "ce-type": "order.deleted", "ce-authid": "ana", "ce-authtype": "user"}
        path = re.search(r"/message\?key=ce-\S+", (REPOSITORY / "docs/guides/http.md").read_text(encoding="utf-8"))[0]
        gateway.post(path, b"", event)
        self.assert_refused(gateway.request("POST", path, b""), 400, "empty")
        self.assertEqual(list(map(json.loads, self.messages())), [{"headers": event, "body_text": ""}])

    def test_a_retry_that_has_lost_its_body_is_refused_and_can_be_repeated(self):
        gateway, event = self.start(), {"X-Event": "paid", "Idempotency-Key": "1"}
        for path in "/message", "/lines", "/array":
            for query, body, headers in [("?headers=x-event", b"", {}), ("?headers=x-event", b"", {"ce-id": ""}), ("", b"", {"ce-id": "1"}),
                                         ("?headers=x-event", iter([]), {}), ("?headers=x-event", iter([]), {"ce-id": "1"})]:
                self.assert_refused(gateway.request("POST", path + query, body, event | headers), 400, "empty")
        self.assertEqual(gateway.post("/message?headers=x-event", b"order 17", event), [1])
        self.assertEqual([gateway.post(f"{path}?headers=x-event", b"", {"ce-id": "1"}) for path in ("/lines", "/array")], [[2], [3]])

    def test_one_connection_carries_many_requests(self):
        gateway = self.start()
        with gateway.connect(request_bytes("/message", b"one", "Expect: 100-continue")[:-3]) as connection:
            self.assertEqual(connection.recv(25, socket.MSG_WAITALL), b"HTTP/1.1 100 Continue\r\n\r\n")
            connection.sendall(b"one")
            self.assertEqual(read_response(connection), (200, '{"count":1,"first_sequence":1,"last_sequence":1,"sequences":[1]}\n'))
            connection.sendall(request_bytes("/array", b"[") + request_bytes("/lines", b"two") + request_bytes("/lines", b"three"))
            connection.shutdown(socket.SHUT_WR)
            answers = b"".join(iter(lambda: connection.recv(4096), b""))
        self.assertEqual(re.findall(rb"HTTP/1.1 (\d+)|(\[\d\])", answers), [(b"400", b""), (b"200", b""), (b"", b"[2]"), (b"200", b""), (b"", b"[3]")])
        with gateway.connect(request_bytes("/nowhere", b"x" * 99, "Expect: 100-continue")[:-99]) as connection:
            self.assertEqual(connection.recv(12, socket.MSG_WAITALL), b"HTTP/1.1 404")


class PendingRequests(GatewayTest):
    def test_the_gateway_queues_requests_until_the_ring_starts(self):
        self.node.stop()
        gateway = self.start()
        small, large = self.hold(gateway, "/message", b"small"), self.hold(gateway, "/message", b"x" * 3_000_000)
        self.assertEqual([gateway.request("GET", path).status for path in ("/healthz", "/readyz")], [200, 503])
        self.assertFalse(has_answer(small))
        self.node.start()
        self.assertEqual((read_response(small)[0], read_response(large)[0], self.messages()), (200, 413, ["small"]))
        wait_until(lambda: gateway.request("GET", "/readyz").status == 200, "the gateway is ready")
        check_memory("memory of an idle gateway, MiB", self.start().memory_mib(), 20)

    def test_the_key_of_an_array_is_percent_decoded(self):
        gateway = self.start()
        for written, key in ("%40graph", "@graph"), ("a+b%20c%25", "a+b c%"), ("a%C3%A7%C3%B5es", "ações"):
            gateway.post("/array/" + written, json.dumps({key: [1]}, ensure_ascii=False).encode())
        self.assertIn("%25", gateway.request("POST", "/array/100%", b"{}").text)
        self.assertEqual(gateway.request("POST", "/array/a%0Ab", b"{}").text.count("\n"), 1)

    def test_the_gateway_answers_a_half_closed_connection(self):
        gateway = self.start()
        self.node.pause()
        half_closed = self.hold(gateway, "/lines", b"x")
        half_closed.shutdown(socket.SHUT_WR)
        self.node.resume()
        self.assertEqual((read_response(half_closed)[0], half_closed.recv(1)), (200, b""))
        gateway.wait_for_metric("connections", 1)
        self.assertEqual(gateway.post("/lines", b"x"), [2])

    def test_an_overloaded_gateway_returns_503_without_storing_the_request(self):
        gateway = self.start(before=["prlimit", "--nofile=60"])  # 30 connections, and 24 requests
        gateway.post("/message", b"first")
        self.node.pause()
        held = [self.hold(gateway, "/message", b"%d" % number) for number in range(24)]
        upload = self.enterContext(gateway.connect(request_bytes("/array", b"[]", "Expect: 100-continue")[:-2]))
        upload.recv(25, socket.MSG_WAITALL)
        for _ in range(40):
            self.enterContext(gateway.connect(b"POST /message HT"))
        response = gateway.request("POST", "/message", b"turned away")
        self.assertEqual((response.status, response.getheader("Retry-After")), (503, "1"))
        self.assertEqual(gateway.request("GET", "/healthz").status, 200)
        upload.sendall(b"[]")
        self.assertEqual(read_response(upload)[0], 200)
        self.node.resume()
        self.assertEqual({read_response(one)[0] for one in held}, {200})
        self.assertEqual(self.messages(), ["first", *map(str, range(24))])

    def test_the_gateway_closes_uploads_to_stay_within_its_connection_limit(self):
        gateway = self.start(before=["prlimit", "--nofile=120"])  # 60 connections
        head, uploads = request_bytes("/message", b"x" * 200_000, "Expect: 100-continue")[:-200_000], []
        for _ in range(65):
            uploads.append(self.enterContext(gateway.connect(head)))
            uploads[-1].recv(25, socket.MSG_WAITALL)
            uploads[-1].sendall(b"x" * 100_000)
            time.sleep(0.01)  # the pace of the load: an upload is protected once the gateway has read its start
        self.assertTrue(select.select(uploads, [], [], 0)[0], "no upload was closed to make room")

    def test_stalled_uploads_do_not_starve_other_requests(self):
        gateway = self.start("--body-bytes", "16MiB")
        body = (b"x" * 999_999 + b"\n") * 16
        stalled = [self.enterContext(gateway.connect(request_bytes("/lines", body)[:-1])) for _ in range(8)]
        for _ in range(50):
            self.enterContext(gateway.connect(request_bytes("/lines", body)[:200]))
        self.assertEqual(len(gateway.post("/lines", body)), 16)
        self.assertEqual([read_response(one)[0] for one in stalled if has_answer(one)], [503])
        self.node.pause()
        for _ in range(4):
            self.hold(gateway, "/lines", body)
        self.assert_refused(gateway.request("POST", "/lines", None, {"Content-Length": len(body)}), 503, "waiting for the ring")
        self.hold(gateway, "/message", b"a small request still fits")
        check_memory("most memory of a gateway, MiB", gateway.memory_mib("VmHWM"), 400)

    def test_many_stalled_uploads_do_not_add_up_to_a_long_delay(self):
        gateway = self.start()
        for _ in range(300):  # with 4 s for each turn, the last upload would get a 503
            self.enterContext(gateway.connect(b"POST /lines HTTP/1.1\r\nContent-Length: 16000000\r\n\r\n" + b"x" * 70_000))
        self.assertEqual(gateway.post("/lines", iter([b"x" * 200_000])), [1])

    def test_all_uploads_finish_even_if_they_do_not_fit_into_memory_together(self):
        gateway, request = self.start("--body-bytes", "16MiB"), request_bytes("/array", b"[1]".ljust(12_000_000))
        begun = [self.enterContext(gateway.connect(request[:70_000])) for _ in range(24)]
        with concurrent.futures.ThreadPoolExecutor(len(begun)) as pool:
            statuses = pool.map(lambda one: one.sendall(memoryview(request)[70_000:]) or read_response(one)[0], begun)
        self.assertEqual(list(statuses), [200] * 24)
        check_memory("memory of a gateway with 288 MB of uploads, MiB", gateway.memory_mib("VmHWM"), 170)

    def test_socket_activation_lets_the_gateway_restart_without_refusing_connections(self):
        gateway = self.start(listener=self.enterContext(socket.create_server(("127.0.0.1", 0))))
        gateway.post("/message", b"before")
        gateway.process.terminate()
        waiting = [self.enterContext(gateway.connect(request_bytes("/message", b"during"))) for _ in range(20)]
        self.assertEqual(gateway.process.wait(TIMEOUT), 0)
        waiting.append(self.enterContext(gateway.connect(request_bytes("/message", b"between"))))
        gateway.start()
        self.assertEqual(([read_response(one)[0] for one in waiting], len(self.messages())), ([200] * 21, 22))
        with socket.create_server(("", 0)) as public, self.assertRaisesRegex(AssertionError, "add --tokens"):
            self.start(listener=public)

    def test_a_rate_limit_does_not_make_the_gateway_unready(self):
        self.ring.anel_key("new", "web", "--rate", "50000")
        self.ring.wait_needs_keys(0)
        gateway = self.start("--allow-anonymous", "--key", self.ring.key_file("web"))
        gateway.post("/message", b"x" * 2_000_000)  # the allowance of 40 s
        self.hold(gateway, "/message", b"throttled")
        wait_until(lambda: gateway.metric("held_seconds") >= 1, "the node has asked the gateway to wait")
        wait_until(lambda: gateway.request("GET", "/readyz").status == 200, "the gateway is ready")
        self.assertEqual(gateway.metric("held_requests"), 1)

    def test_the_gateway_finishes_pending_requests_on_sigterm(self):
        patient, hurried = self.start(), self.start()
        self.node.pause()
        waiting = self.hold(patient, "/message", b"waiting")
        unfinished = self.enterContext(patient.connect(request_bytes("/message", b"unfinished")[:-1]))
        self.hold(patient, "/message", b"abandoned").close()
        self.hold(hurried, "/message", b"given up")
        never_reads = self.enterContext(patient.connect())
        never_reads.setblocking(False)
        with contextlib.suppress(BlockingIOError):
            while True:
                never_reads.send(b"GET /metrics HTTP/1.1\r\n\r\n" * 1000)
        for gateway in patient, hurried:
            gateway.process.terminate()
            wait_until(lambda: "shutting down" in gateway.log.read_text(), "the gateway has the signal")
        self.assertEqual(read_response(unfinished)[0], 503)
        self.assertRaises(ConnectionRefusedError, patient.connect)
        hurried.process.terminate()
        self.assertEqual(hurried.process.wait(TIMEOUT), -signal.SIGTERM)
        self.node.resume()
        self.assertEqual((read_response(waiting)[0], patient.process.wait(TIMEOUT)), (200, 0))
        # The second gateway may have pushed its message before it died.
        self.assertEqual([one for one in self.messages() if one != "given up"], ["waiting", "abandoned"])

    def test_the_gateway_opens_a_new_session_when_its_session_ends(self):
        gateway = self.start()
        gateway.post("/message", b"first")
        end_session(self.ring, rows_of(self.ring)[0]["client"])
        statuses = []
        wait_until(lambda: statuses.append(gateway.request("POST", "/message", b"next").status) or statuses[-1] == 200, "it works")
        self.assertLessEqual(set(statuses), {200, 502, 503})
        self.assertEqual(self.messages(), ["first", "next"])

    def test_an_idle_gateway_reconnects_after_the_ring_is_reset(self):
        gateway = self.start()
        gateway.post("/message", b"old")
        self.node.stop()
        self.ring.anel("reset", "--yes", self.ring.data).check_returncode()
        self.node.start()
        wait_until(lambda: "replacing client" in gateway.log.read_text(), "the gateway has met the new ring")
        self.assertEqual(gateway.post("/message", b"new"), [1])


class Access(GatewayTest):
    def test_each_bearer_token_has_its_own_client_id(self):
        self.ring.anel_key("new", "web")
        self.ring.wait_needs_keys(0)
        gateway = self.start("--tokens", self.tokens, "--key", self.ring.key_file("web"))
        for headers in {}, bearer(""), bearer(ALICE[1:]), bearer(ALICE + "a"), basic(ALICE[1:]), {"Authorization": f"Basic {ALICE}"}:
            self.assert_refused(gateway.request("POST", "/message", b"x", headers), 401, "token")
        self.assertEqual([gateway.request("GET", path).status for path in ("/healthz", "/metrics")], [200, 401])
        gateway.post("/message", b"1", basic(ALICE))
        for token in ALICE, BOB:
            gateway.request("POST", "/typo", b"x", bearer(token))
        gateway.wait_for_log("404 to alice at", "404 to bob at")
        for labels, count in ('sender="bob",code="404"', 1), ('sender="(unknown)",code="401"', 6):
            self.assertEqual(gateway.metric(f"refused_requests_total{{{labels}}}", bearer(BOB)), count)
        gateway.post("/message", b"2", {"authorization": f"bearer {BOB}"})
        self.tokens.write_text(f"{BOB}\ncarol {ALICE[::-1]}c\n")
        self.assert_refused(gateway.request("POST", "/message", b"x", bearer(ALICE)), 401, "unknown token")
        gateway.post("/message", b"3", bearer(ALICE + "c"))
        self.assertEqual(gateway.metric('messages_total{sender="carol"}', bearer(ALICE + "c")), 1)
        self.tokens.unlink()
        self.assert_refused(gateway.request("POST", "/message", b"x", bearer(ALICE + "c")), 503, "cannot read its tokens")
        self.assertEqual([re.fullmatch(r"web/(\w+)/[0-9a-f]{8}", row["client"])[1] for row in rows_of(self.ring)], ["alice", "bob", "carol"])
        self.assertIn("tokens, line 1: expected NAME TOKEN", gateway.log.read_text())
        self.assertNotRegex(gateway.log.read_text(), f"{ALICE[1:]}|{BOB}")

    def test_a_renewed_certificate_needs_no_restart(self):
        (old, key), (new, new_key) = (make_certificate(self.ring.folder, name) for name in ("old", "new"))
        in_use = shutil.copy(old, self.ring.folder + "/in-use.crt")
        gateway = self.start("--tls-cert", in_use, "--tls-key", key, trusted=old)
        kept_open = self.enterContext(gateway.connect())
        shutil.copy(new, in_use)
        self.assertEqual(gateway.post("/lines", b"half renewed\n" * 20_000)[-1], 20_000)
        shutil.copy(new_key, key)
        self.assertRaises(ssl.SSLCertVerificationError, gateway.connect)
        gateway.trusted = new
        socket.create_connection(("127.0.0.1", gateway.port)).close()  # a health check
        gateway.wait_for_metric("failed_handshakes_total", 1)
        gateway.post("/message", b"renewed")
        kept_open.sendall(request_bytes("/message", b"on the old connection"))
        self.assertEqual(read_response(kept_open)[0], 200)

    def test_the_gateway_listens_on_the_network_only_if_explicitly_configured(self):
        gateway = self.start()
        with contextlib.suppress(ConnectionRefusedError), socket.create_connection(("127.0.0.2", gateway.port)):
            self.fail("it listens on all addresses")
        socket.create_connection(("127.0.0.2", self.start("--bind", "127.0.0.2").port)).close()
        certificate, _ = make_certificate(self.ring.folder, "one")
        for options, text, code, pattern in [
                (["--bind", "*"], "", 2, "add --tokens FILE, or --allow-anonymous"), (["--bind", "example.org"], "", 2, "must be"),
                (["--port", "70000"], "", 2, "1 and 65535"), (["--body-bytes", "lots"], "", 2, "1KiB to 1GiB"),
                (["--tls-cert", certificate], "", 2, "must be used together"),
                (["--tls-cert", certificate, "--tls-key", make_certificate(self.ring.folder, "two")[1]], "", 2, "is not the"),
                (["--tokens", "missing"], "", 2, "cannot read missing"), (["--port", gateway.port], "", 1, "in use"),
                *((["--tokens", self.tokens], text, 2, pattern) for text, pattern in [
                    ("# none\n", "has no access token"), ("a short\n", "line 1: a token needs"), (f"a/b {ALICE}", "line 1: a name must"),
                    (f"a {ALICE}\nb {ALICE}\n", "line 2: an earlier line")])]:
            self.tokens.write_text(text)
            done = self.ring.anel("gateway", *map(str, options))
            self.assertEqual(done.returncode, code, done)
            self.assertRegex(done.stderr, rf"\Aanel gateway: [^\n]*{re.escape(pattern)}[^\n]*\n\Z")

    def test_the_reference_lists_each_metric(self):
        gateway = self.start()
        gateway.post("/message", b"one")
        page = (REPOSITORY / "docs" / "reference" / "gateway.md").read_text(encoding="utf-8")
        self.assertCountEqual(re.findall(r"^# TYPE (\w+)", gateway.request("GET", "/metrics").text, re.MULTILINE),
                              re.findall(r"^\| `(anel_gateway_\w+)", page, re.MULTILINE))


if __name__ == "__main__":
    main()
