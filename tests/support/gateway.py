"""Runs a real `anel gateway` in front of a ring, and sends HTTP requests to it."""

import contextlib
import http.client
import json
import pathlib
import socket
import ssl
import subprocess

from tests.support.process import TIMEOUT, free_ports, wait_until
from tests.support.readers import ANEL
from tests.support.reading import json_rows, payload_of
from tests.support.watched_process import Watched, check_exits, reap


def make_certificate(folder, name):
    """Creates a self-signed certificate for localhost. Returns the paths of the certificate and its key."""
    certificate, key = (pathlib.Path(folder, f"{name}.{kind}") for kind in ("crt", "key"))
    subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes",
                    "-subj", f"/CN={name}", "-addext", "subjectAltName=DNS:localhost,IP:127.0.0.1", "-out", certificate,
                    "-keyout", key], check=True, capture_output=True, timeout=TIMEOUT)
    return certificate, key


def rows_of(ring):
    """Returns all messages, as `anel read --json` prints them, but with JSON events also as text in `message`."""
    done = ring.anel("read", ring.data, "--json")
    done.check_returncode()
    return [row | {"message": payload_of(row).decode()} if "json" in row else row for row in json_rows(done.stdout.encode())]


def request_bytes(path, body, *headers):
    return "\r\n".join([f"POST {path} HTTP/1.1", f"Content-Length: {len(body)}", *headers, "", ""]).encode() + body


def read_response(connection):
    """Returns the status and body of the next HTTP response on this socket."""
    response = http.client.HTTPResponse(connection)
    response.begin()
    return response.status, response.read().decode()


class Gateway:
    """A gateway process.

    trusted: the certificate that its clients trust, if it uses TLS.
    before: a wrapper command, such as `prlimit`, that starts the gateway.
    listener: a listening socket to pass to the gateway, as in systemd's socket activation.
    """

    def __init__(self, ring, *options, trusted=None, before=(), listener=None):
        self.port, = listener.getsockname()[1:2] if listener else free_ports(1)
        self.input = listener or subprocess.DEVNULL
        if listener:
            before = ["sh", "-c", 'export LISTEN_FDS=1 LISTEN_PID=$$; exec "$@" 3<&0 </dev/null', "sh"]
        self.url = f"{'https' if trusted else 'http'}://127.0.0.1:{self.port}"
        self.command = [*before, ANEL, "gateway", "--port", str(self.port), "--nodes", ring.addresses(), *map(str, options)]
        self.log = pathlib.Path(ring.folder, f"gateway_{self.port}.log")
        self.trusted = trusted
        self.process = None

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.kill()

    @property
    def pid(self):
        return self.process.pid

    def start(self):
        with self.log.open("wb") as log:
            self.process = Watched(self.command, f"the gateway with the log {self.log}", stdin=self.input,
                                   stdout=log, stderr=log)
        wait_until(lambda: "listening on" in self.log.read_text() or self.process.poll() is not None, "the gateway starts")
        assert self.process.poll() is None, f"exit code {self.process.wait()}: {self.log.read_text()}"

    def kill(self):
        self.process.kill()
        reap(self.process)
        check_exits([self.process])

    def connect(self, data=b""):
        connection = socket.create_connection(("127.0.0.1", self.port), TIMEOUT)
        if self.trusted:
            connection = ssl.create_default_context(cafile=self.trusted).wrap_socket(connection, server_hostname="localhost")
        connection.sendall(data)
        return connection

    def request(self, method, path, body=None, headers=None):
        """Returns the response, with its body in the attribute `text`."""
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.port)) as connection:
            connection.sock = self.connect()
            connection.request(method, path, body, headers or {})
            response = connection.getresponse()
            response.text = response.read().decode()
            return response

    def post(self, path, body, headers=None):
        """Sends a POST request that must succeed. Returns the sequence numbers of the stored messages."""
        response = self.request("POST", f"{path}{'&' if '?' in path else '?'}sequences=all", body, headers)
        assert response.status == 200, (response.status, response.text)
        return json.loads(response.text)["sequences"]

    def metric(self, name, headers=None):
        lines = self.request("GET", "/metrics", headers=headers).text.splitlines()
        return next((float(line.split()[-1]) for line in lines if line.startswith(f"anel_gateway_{name} ")), None)

    def wait_for_metric(self, name, value, headers=None):
        wait_until(lambda: self.metric(name, headers) == value, f"{name} is {value}")

    def wait_for_log(self, *texts):
        wait_until(lambda: all(text in self.log.read_text() for text in texts), f"the log has {texts}")

    def memory_mib(self, kind="VmRSS"):
        status = pathlib.Path(f"/proc/{self.pid}/status").read_text(encoding="ascii")
        return int(status.split(f"{kind}:")[1].split()[0]) / 1024
