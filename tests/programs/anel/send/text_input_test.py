"""At every entrance that cuts its input into lines, a file as people save it gives the same messages as a clean one."""

import bz2
import codecs
import concurrent.futures
import gzip
import io
import itertools
import json
import lzma
import pathlib
import random
import re
import subprocess
import tarfile
import threading
import zipfile

from tests.support.gateway import Gateway, read_response, request_bytes
from tests.support.long_lines import MARK
from tests.support.process import SEED, TIMEOUT, check_memory, main, wait_until
from tests.support.reading import ReadingTest, SingleNodeRing, json_rows, payload_of, run

LIMIT = 1024
ENTRANCES = ("file", "pipe", "resume", "resume a pipe", "follow", "lines")


def zstd(data):
    return subprocess.check_output(["zstd"], input=data)


def packed(kind, data):
    file = io.BytesIO()
    if kind == "zip":
        with zipfile.ZipFile(file, "w") as archive:
            archive.writestr("app.log", data)
    else:
        with tarfile.open(fileobj=file, mode="w") as archive:
            member = tarfile.TarInfo("app.log")
            member.size = len(data)
            archive.addfile(member, io.BytesIO(data))
    return file.getvalue()


class Entrances(ReadingTest):
    def setUp(self):
        self.ring = self.enterContext(SingleNodeRing("jsonl", ANEL_MESSAGE_BYTES=str(LIMIT)))
        self.gateway = self.enterContext(Gateway(self.ring))
        self.numbers, self.seen = itertools.count(), 0
        self.send = ["send", "--quiet", "--nodes", self.ring.addresses()]

    def stored(self):
        """Returns the messages since the last call."""
        rows = json_rows(self.run_ok("read", self.ring.data, "--json", "--sequence", f"{self.seen + 1}.."))
        self.seen += len(rows)
        return list(map(payload_of, rows))

    def enter(self, entrance, data, *options):
        """Returns whether the input was accepted, and what was said about it."""
        if entrance == "lines":
            response = self.gateway.request("POST", "/lines", data)
            return response.status == 200, response.text
        path = pathlib.Path(self.ring.folder, f"input{next(self.numbers)}", "app.log")
        path.parent.mkdir()
        path.write_bytes(data)
        words = [*self.send, *options]
        if entrance not in ("file", "pipe"):
            words += ["--id", path.parent.name, "--state", path.with_name("state")]
        if entrance == "follow":
            follower = self.start(*words, "--follow", path).may_exit(0, 1)
            wait_until(path.with_name("state").exists, "it has begun")
            follower.terminate()
            return follower.wait(TIMEOUT) == 0, follower.stderr.read().decode()
        words += ["--resume"] * entrance.startswith("resume")
        code, _, said = run(*words, "-", input=data) if entrance.endswith("pipe") else run(*words, "--file", path)
        return code == 0, said


class Lines(Entrances):
    def test_random_text_gives_the_same_messages_however_it_was_saved(self):
        chance = random.Random(SEED)
        for entrance in ENTRANCES:
            lengths = [0, 1, 30, LIMIT - 1, LIMIT]
            lines = ["".join(chance.choices('ab {"\r\tç😀\u010a', k=length)).encode()[:length].decode(errors="ignore").rstrip("\r")
                     for length in [20, *chance.choices(lengths, k=150)]] + ["x" * LIMIT]
            text = "\ufeff" + "".join(line + chance.choice(["\n", "\r\n"]) for line in lines)
            variants = {"UTF-8": text.encode()}
            if entrance != "lines":
                half = len(text) // 2
                variants["gzip"] = gzip.compress(text[:half].encode()) + gzip.compress(text[half:].encode()) + bytes(700)
                variants["zstd"] = b"\x57\x2a\x4d\x18" + bytes(4) + zstd(text.encode())
            if entrance in ("file", "pipe", "lines"):
                variants |= {name: text.encode(name) for name in ("utf-16-le", "utf-16-be")}
            for name, data in variants.items():
                is_accepted, said = self.enter(entrance, data)
                self.assertTrue(is_accepted and "utf" not in said.lower(), (entrance, name, said))
                self.assertEqual(self.stored(), [line.encode() for line in lines], (entrance, name))

    def test_the_pieces_of_a_long_line_lack_the_mark_and_the_line_ending(self):
        for entrance in "resume", "resume a pipe", "follow", "lines":
            lines = [b"y" * size for size in range(2 * LIMIT - 100, 2 * LIMIT - 90)] + [b"z" * (LIMIT + 1)]
            self.assertTrue(self.enter(entrance, codecs.BOM_UTF8 + b"\r\n".join(lines) + b"\r\n")[0])
            joined = b"".join(re.sub(MARK, b"", one) + b"\n" * (b">end]" in one) for one in self.stored())
            self.assertEqual(joined.splitlines(), lines, entrance)

    def test_a_pipe_may_deliver_its_bytes_one_by_one(self):
        for data in gzip.compress(b"a\r\n"), "\ufeffa\r\n".encode("utf-16-le"), codecs.BOM_UTF8 + b"a\r\n", b"a\n":
            sender = self.start(*self.send, "-", stdin=subprocess.PIPE, bufsize=0)
            for byte in data:
                sender.stdin.write(bytes([byte]))
            self.assertEqual(wait_until(self.stored, "the line is stored before the pipe closes"), [b"a"])
            sender.stdin.close()
            self.assertEqual(sender.wait(TIMEOUT), 0)

    def test_other_formats_are_refused_by_name(self):
        text = b"".join(b"line %d\n" % number for number in range(200))
        formats = {"xz": lzma.compress(text), "lzma": lzma.compress(text, lzma.FORMAT_ALONE), "bzip2": bz2.compress(text),
                   "zip": packed("zip", text), "tar": packed("tar", text), "UTF-32": text.decode().encode("utf-32")}
        only = {"file": {"tar": gzip.compress(formats["tar"])}, "lines": {"Content-Encoding: gzip": gzip.compress(text)}}
        only |= dict.fromkeys(("resume", "resume a pipe", "follow"), {"UTF-16": text.decode().encode("utf-16")})
        for entrance in ENTRANCES:
            for name, data in (formats | only.get(entrance, {})).items():
                is_accepted, said = self.enter(entrance, data)
                self.assertEqual((is_accepted, name in said, self.stored()), (False, True, []), (entrance, name, said))
        self.assertIn("not valid UTF-16", self.enter("file", codecs.BOM_UTF16_LE + b"\0\xd8a\0")[1])
        self.assertIn("No such file", run(*self.send, "--file", "missing")[2])

    def test_lines_in_another_encoding_keep_their_bytes_and_get_one_warning(self):
        lines = ["João".encode("cp1252"), b"Rui", "Évora".encode("cp1252")]
        for entrance in ENTRANCES:
            is_accepted, said = self.enter(entrance, b"\r\n".join([*lines, b""]))
            warning = '"invalid_utf8":2' if entrance == "lines" else "not UTF-8"
            self.assertEqual((is_accepted, said.count(warning), self.stored()), (True, 1, lines), (entrance, said))
        self.assertIn("no line feed", self.enter("file", b"a\rb\r")[1])
        self.assertEqual(self.stored(), [b"a\rb\r"])

    def test_z_and_message_store_any_bytes(self):
        for data in codecs.BOM_UTF8 + b"a\r\n", b"\xff\xfea\r", b"\x1f\x8ba":
            self.assertEqual(self.enter("pipe", data + b"\0", "-z"), (True, ""))
            self.gateway.post("/message", data)
            self.assertEqual(self.stored(), [data, data])

    def test_a_growing_file_with_a_mark_is_resumed_after_any_byte(self):
        path, data = pathlib.Path(self.ring.folder, "app.log"), codecs.BOM_UTF8 + b"a\r\nb\r\n"
        for size in range(len(data) + 1):
            path.write_bytes(data[:size])
            code, _, said = run(*self.send, "--resume", "--id", "app", "--state", f"{path}.state", "--file", path)
        self.assertEqual((code, self.stored()), (0, [b"a", b"b"]), said)


class Requests(Entrances):
    def test_an_array_may_have_a_mark_and_an_escaped_name(self):
        for encoding in "utf-8-sig", "utf-16":
            self.gateway.post("/array/a%C3%A7%C3%B5es", json.dumps({"ações": [1]}).encode(encoding))
        self.gateway.post("/array/a/b", rb'{"a\/b": [1]}')
        self.assertEqual(self.stored(), [b"1"] * 3)

    def test_a_form_upload_is_refused(self):
        response = self.gateway.request("POST", "/lines", b"--x\r\n", {"Content-Type": "multipart/form-data; boundary=x"})
        self.assertEqual((response.status, "--data-binary" in response.text), (415, True))

    def test_parameters_may_follow_several_semicolons_and_repeated_headers_are_joined(self):
        for path in "/lines;headers=x-via;key=body", "/lines;headers=x%2Dvia&key=body", "/lines;key=body?headers=X-Via":
            with self.gateway.connect(request_bytes(path, b"a\r\n", "X-Via: one", "Accept: */*", "x-via: two")) as connection:
                self.assertEqual(read_response(connection)[0], 200)
        self.assertEqual(self.stored(), [b'{"headers":{"x-via":"one, two"},"body_text":"a"}'])

    def test_a_request_has_a_limited_number_of_events(self):
        response = self.gateway.request("POST", "/lines", gzip.compress(b"\n" * 2_000_000), {"Content-Encoding": "gzip"})
        self.assertEqual((response.status, "the limit is 1048576" in response.text, self.stored()), (413, True, []))

    def test_bodies_that_expand_a_lot_do_not_hold_up_another_sender(self):
        tokens = pathlib.Path(self.ring.folder, "tokens")
        tokens.write_bytes(codecs.BOM_UTF8 + f"loud {'l' * 16}\r\nquiet {'q' * 16}\r\n".encode())
        gateway = self.enterContext(Gateway(self.ring, "--tokens", tokens))
        headers = ["Content-Encoding: zstd", f"Authorization: Bearer {'l' * 16}"]
        bomb = request_bytes("/lines", zstd(bytes(64 * 2**20 + 1)), *headers)
        connections = [self.enterContext(gateway.connect(bomb)) for _ in range(40)]
        answered = threading.Semaphore(0)
        with concurrent.futures.ThreadPoolExecutor(len(connections)) as pool:
            responses = [pool.submit(read_response, connection) for connection in connections]
            for response in responses:
                response.add_done_callback(lambda _: answered.release())
            self.assertTrue(answered.acquire(timeout=TIMEOUT))
            # This one also needs the thread that expands. It is refused, so that it does not wait for the disk.
            quiet = gateway.request("POST", "/array", zstd(b" " * 2**20),
                                    {"Content-Encoding": "zstd", "Authorization": f"Bearer {'q' * 16}"})
            self.assertEqual((quiet.status, all(response.done() for response in responses)), (400, False))
        self.assertEqual({response.result()[0] for response in responses}, {413})
        check_memory("a gateway that expands 40 bodies", gateway.memory_mib("VmHWM"), 250)


if __name__ == "__main__":
    main()
