"""A request with an idempotency key is stored once, whichever gateway receives its retries."""

import gzip
import json
import re
import time

from tests.programs.anel.gateway.gateway_test import ALICE, BOB, GatewayTest, bearer, zstd
from tests.support.gateway import read_response, request_bytes
from tests.support.long_lines import joined_lines
from tests.support.process import main, wait_until
from tests.support.ring import is_stopped, request_text

KEY = {"Idempotency-Key": "1"}


class Keys(GatewayTest):
    def test_only_the_key_makes_a_request_a_repeat(self):
        one, other, event = self.start(), self.start(), {"ce-source": "door", "ce-id": "1"}
        for path, first, second, is_repeat in [
                ("/message", {}, {}, False), ("/lines", {}, {}, False), ("/message", event, event, False),
                ("/message", KEY, {"idempotency-key": '"1"'}, True), ("/message", KEY, {"Idempotency-Key": "2"}, False),
                ("/message", *[{"Idempotency-Key": '""'}] * 2, False), ("/lines", *[{"Idempotency-Key": "k" * 999}] * 2, True),
                ("/message?key=Webhook-Id&headers=try", {"webhook-id": "1", "try": "1"}, {"webhook-id": "1", "try": "2"}, True),
                ("/message?key=webhook-id", KEY, KEY, False), ("/message?key=webhook-id", *[{"webhook-id": ""}] * 2, False),
                ("/message?key=ce-source,ce-id", event, event, True),
                ("/message?key=ce-source,ce-id", event, {"ce-source": "oor", "ce-id": "1d"}, False),
                ("/message?key=ce-source,ce-id", {"ce-id": "1"}, {"ce-id": "1"}, False),
                ("/array?key=body", {}, {}, True), ("/array?key=id,body", {}, {}, False), ("/lines;key=body?timeout=30s", {}, {}, True),
                ("/array?key=id,body", {"id": "1"}, {"id": "2"}, False), ("/lines?key=body&headers=a", {"a": "1"}, {"a": "2"}, False)]:
            self.assertEqual(one.post(path, b"[1,1]", first) == other.post(path, b"[1,1]", second), is_repeat, (path, first, second))
        self.assertNotEqual(*(one.post("/lines?key=body", body) for body in (b"a", b"b")))
        self.assertNotEqual(*(one.post("/message?key=body&headers=a", b"", {"a": value, "ce-id": value}) for value in "12"))

    def test_a_missing_key_header_causes_a_rate_limited_warning(self):
        gateway, headers, begun = self.start("--tokens", self.tokens), bearer(ALICE) | {"svix-id": "1"}, time.monotonic()
        gateway.post("/message", b"needs no key", headers)
        self.assertEqual(*(gateway.post("/message?key=svix-id,body", b"paid", headers) for _ in range(2)))
        self.assertEqual(gateway.request("POST", "/message?key=webhook-id", b"paid").status, 401)
        for number in range(20):
            gateway.post(f"/message?key=body,webhook-id{number or ''}", b"paid", headers)
        gateway.post("/message?key=idempotency-key", b"paid", bearer(BOB))
        gateway.wait_for_log('no header "idempotency-key"')
        warnings = re.findall(r'(\S+) at \S+ sent no header "(.*?)"', gateway.log.read_text())
        self.assertEqual((warnings[0], warnings[-1]), (("alice", "webhook-id"), ("bob", "idempotency-key")))
        self.assertLessEqual(len(warnings), 2 + (time.monotonic() - begun) // 10)

    def test_another_body_gets_a_422(self):
        gateway = self.start()
        self.assertEqual((request_text(self.ring, 0, b"key=1", b"paid"), gateway.post("/message", b"paid", KEY)), ("OK 1", [1]))
        for path, body in ("/message", b"unpaid"), ("/lines", b"paid\n" * 50_000):
            self.assert_refused(gateway.request("POST", path, body, KEY), 422, "use a new key")
        self.assertEqual(gateway.post("/message", b"unpaid", {"Idempotency-Key": "2"}), [2])

    def test_a_key_belongs_to_the_name_of_its_token(self):
        self.tokens.write_text(self.tokens.read_text() + f"alice {'c' * 16}\n")
        gateway = self.start("--tokens", self.tokens)
        self.assertEqual([gateway.post("/message", b"x", KEY | bearer(token)) for token in (ALICE, BOB, "c" * 16)], [[1], [2], [1]])

    def test_retries_during_an_outage_hold_no_second_copy(self):
        gateway, path, body = self.start(), "/lines?key=body", b"a\nb"
        self.node.stop()
        first = self.hold(gateway, path, gzip.compress(body), "Content-Encoding: gzip")
        retry = self.enterContext(gateway.connect(request_bytes(path, zstd(body), "Content-Encoding: zstd")))
        gateway.wait_for_metric("joined_requests_total", 1)
        wait_until(lambda: gateway.metric("held_seconds") >= 1, "the age of the oldest request grows")
        self.assertEqual((gateway.metric("held_requests"), gateway.metric("held_bytes")), (1, len(body)))
        self.node.start()
        self.assertEqual([json.loads(read_response(one)[1])["sequences"] for one in (first, retry)], [[1, 2]] * 2)

    def test_abandoned_retries_do_not_keep_other_requests_out(self):
        gateway = self.start(before=["prlimit", "--nofile=60"])  # 30 connections, of which 24 may wait
        gateway.post("/message", b"first")
        self.node.pause()
        oldest = self.hold(gateway, "/message?key=body", b"retried")
        for attempt in range(1, 50):
            with gateway.connect(request_bytes("/message?key=body", b"retried")):
                gateway.wait_for_metric("joined_requests_total", attempt)
        other = self.hold(gateway, "/message", b"other")
        self.node.resume()
        self.assertEqual((read_response(oldest)[0], read_response(other)[0]), (502, 200))
        gateway.wait_for_metric("held_requests", 0)
        self.assertEqual(sorted(self.messages()), ["first", "other", "retried"])

    def test_a_request_that_a_restore_has_lost_is_stored_again(self):
        gateway, backup = self.start(), self.ring.folder + "/backup"
        gateway.post("/lines?key=body", b"first")
        self.ring.anel("backup", self.ring.data, backup).check_returncode()
        gateway.post("/lines?key=body", b"lost")
        self.ring.restore(backup)
        self.assertEqual([gateway.post("/lines?key=body", body) for body in (b"new", b"lost", b"first")], [[2], [3], [1]])
        gateway.wait_for_log("no longer in the ledger")
        gateway.wait_for_log("a restore or repair started a new ledger")

    def test_a_rate_limit_only_delays_a_request(self):
        self.ring.anel_key("new", "web", "--rate", "50000")
        self.ring.wait_needs_keys(0)
        gateway = self.start("--allow-anonymous", "--key", self.ring.key_file("web"))
        self.assertEqual([gateway.post("/message?key=body", body) for body in (b"x" * 80_000, b"throttled")], [[1], [2]])


class LargeBodies(GatewayTest):
    def restart_node(self, **settings):
        self.node.kill()
        self.node.environment.pop("ANEL_FAIL_POINTS", None)
        self.node.environment.update(settings)
        self.node.start()
        self.ring.wait_healthy()

    def interrupt(self, body, parts, **settings):
        """Freezes the node after so many parts. Returns the gateway and the waiting connection."""
        self.restart_node(ANEL_FAIL_POINTS=f"decide.after=stop@{1 + parts}", **settings)  # the first round opens the session
        gateway = self.start()
        connection = self.hold(gateway, "/lines", body, "Idempotency-Key: 1")
        wait_until(lambda: is_stopped(self.node), "the node has decided some parts")
        return gateway, connection

    def test_another_gateway_completes_20_mib_after_a_kill_between_parts(self):
        lines = [f"{number:01023}" for number in range(20 * 1024)]
        body = "\n".join(lines).encode()
        self.interrupt(body, 3)[0].kill()
        self.restart_node(ANEL_MESSAGE_BYTES="1KiB")
        self.assertIn(len(self.messages()), range(1, len(lines)))
        gateway = self.start()
        self.assert_refused(gateway.request("POST", "/lines", body + b"!", KEY), 422, "another body")
        for _ in range(2):
            self.assertTrue(gateway.post("/lines", body, KEY) == list(range(1, len(lines) + 1)))
        self.assertTrue(self.messages() == lines)

    def check_long_lines(self, first_limit, second_limit):
        lines = ["short", "é" * 2_500_000, "b" * 1_500_000, "c" * 3_000_000, "last"]
        body = "\n".join(lines).encode()
        self.interrupt(body, 2, ANEL_MESSAGE_BYTES=first_limit)[0].kill()
        self.restart_node(ANEL_MESSAGE_BYTES=second_limit)
        sequences = self.start().post("/lines", body, KEY)
        self.assertEqual(sequences, list(range(1, len(self.messages()) + 1)))
        self.assertTrue(joined_lines(self.ring) == body.split(b"\n"))

    def test_a_line_that_was_begun_in_pieces_is_completed_under_a_higher_limit(self):
        self.check_long_lines("1KiB", "8MiB")

    def test_a_line_that_was_stored_whole_is_not_repeated_under_a_lower_limit(self):
        self.check_long_lines("8MiB", "1KiB")

    def test_a_restore_between_parts_gets_no_200(self):
        backup, body = self.ring.folder + "/backup", b"x\n" * 60_000
        request_text(self.ring, 0, b"first")
        self.ring.anel("backup", self.ring.data, backup).check_returncode()
        gateway, connection = self.interrupt(body, 2)
        self.node.kill()
        del self.node.environment["ANEL_FAIL_POINTS"]
        self.ring.restore(backup)
        self.assertEqual(read_response(connection)[0], 502)
        self.assertTrue(gateway.post("/lines", body, KEY) == list(range(2, 60_002)))


if __name__ == "__main__":
    main()
