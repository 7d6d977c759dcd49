"""Generates certificates, nkeys and JWTs for NATS servers and their clients, using openssl."""

import base64
import binascii
import json
import os
import subprocess
import tempfile

ED25519_DER = bytes.fromhex("302e020100300506032b657004220420")  # what stands before the 32 bytes of a secret key


def openssl(*arguments):
    return subprocess.run(["openssl", *arguments], check=True, capture_output=True).stdout


def certificate(folder, name, signer=None, hosts=()):
    """Writes NAME.pem and NAME.key. signer: what this has returned for an authority; none: it is one itself.

    @return the path without its ending"""
    path = os.path.join(folder, name)
    more = ["-CA", signer + ".pem", "-CAkey", signer + ".key", "-addext", "basicConstraints=CA:FALSE"] if signer else []
    if hosts:
        more += ["-addext", "subjectAltName=" + ",".join(f"IP:{host}" if host[0].isdigit() else f"DNS:{host}" for host in hosts)]
    openssl("req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-days", "2",
            "-subj", f"/CN={name}", "-keyout", path + ".key", "-out", path + ".pem", *more)
    return path


def nkey_text(data):
    return base64.b32encode(data + binascii.crc_hqx(data, 0).to_bytes(2, "little")).decode().rstrip("=")


def jwt_text(data):
    return base64.urlsafe_b64encode(data).decode().rstrip("=")


class Nkey:
    """kind: "operator", "account" or "user"."""

    def __init__(self, kind):
        self.kind = kind
        self.secret = os.urandom(32)
        letter = ord(kind[0]) - ord("a")
        self.seed = nkey_text(((ord("s") - ord("a")) << 11 | letter << 6).to_bytes(2, "big") + self.secret)
        self.public = nkey_text(bytes([letter << 3]) + self._with_key("pkey", "-inform", "DER", "-pubout", "-outform",
                                                                      "DER", "-in")[-32:])

    def _with_key(self, *arguments):
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(ED25519_DER + self.secret)
            return openssl(*arguments, file.name)

    def vouch_for(self, other, **claims):
        """A JWT about the other key, signed with this one."""
        body = {"iat": 1, "iss": self.public, "sub": other.public, "name": other.kind,
                "nats": {"type": other.kind, "version": 2, **claims}}
        text = ".".join(jwt_text(json.dumps(part).encode()) for part in ({"typ": "JWT", "alg": "ed25519-nkey"}, body))
        with tempfile.NamedTemporaryFile(buffering=0) as file:
            file.write(text.encode())
            signature = self._with_key("pkeyutl", "-sign", "-rawin", "-in", file.name, "-keyform", "DER", "-inkey")
        return f"{text}.{jwt_text(signature)}"


def operator_and_creds(payload_bytes):
    """Lines for a server that trusts a new operator, and the text of a .creds file of a user in an account of that."""
    operator, system, account, user = Nkey("operator"), Nkey("account"), Nkey("account"), Nkey("user")
    limits = {"subs": -1, "data": -1, "payload": payload_bytes}
    accounts = {key.public: operator.vouch_for(key, limits={**limits, "conn": -1, **more}) for key, more in (
        (system, {}), (account, {"disk_storage": -1, "mem_storage": -1, "streams": -1, "consumer": -1}))}
    lines = (f'operator: "{operator.vouch_for(operator)}"\nsystem_account: {system.public}\n'
             f"resolver: MEMORY\nresolver_preload: {json.dumps(accounts)}")
    blocks = {"NATS USER JWT": account.vouch_for(user, **limits), "USER NKEY SEED": user.seed}
    return lines, "".join(f"-----BEGIN {name}-----\n{text}\n------END {name}------\n\n" for name, text in blocks.items())
