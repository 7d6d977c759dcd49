"""The ways in which people save a small text file, and cases that all three libraries must treat alike."""

import codecs
import re


def as_saved(clean):
    """Returns what editors, mail programs and shells make of these bytes, by name."""
    windows = clean.replace(b"\n", b"\r\n")
    return {"CR LF": windows, "CR": clean.replace(b"\n", b"\r"), "a mark": codecs.BOM_UTF8 + clean,
            "no last newline": clean[:-1], "blank space at the end": clean[:-1] + b" \t\n\n ",
            "PowerShell": windows.decode().encode("utf-16"), "big-endian": codecs.BOM_UTF16_BE + clean.decode().encode("utf-16-be")}


def key_files(clean):
    """Returns the variants of a client's key file that are accepted, and those that are refused."""
    accepted = as_saved(clean) | {
        "no quotes": clean.replace(b'"', b""), "single quotes": clean.replace(b'"', b"'"), "tabs": clean.replace(b"    ", b"\t"),
        "no spaces": clean.replace(b" = ", b"="), "a comment in Latin-1": b"# Jo\xe3o\n" + clean,
        "many empty lines": b"\n" * 50_000 + clean,
        "an old key in a comment": clean.replace(b"curve\n", b'curve\n#   secret-key = "old"\n')}
    refused = {
        "empty": b"", "no secret": re.sub(rb" +secret-key.*\n", b"", clean), "no server": re.sub(rb" +server.*\n", b"", clean),
        "not indented": clean.replace(b"    ", b""), "twice": clean + clean, "an open quote": clean.replace(b'"\n', b"\n", 1),
        "a short key": re.sub(rb'(secret-key = ").', rb"\1", clean), "too large": clean + b"\n" * 2**20}
    return accepted, refused


# `{}` stands for a node that works.
NODE_LISTS = ["127.0.0.1:1, {}", "127.0.0.1:1,\n{}\n", "127.0.0.1:1\r\n{}", " {} ", "{},", ",,tcp://127.0.0.1:1, tcp://{}",
              "[::1]:1 {}"]
INVALID_NODE_LISTS = ["", " , ", "127.0.0.1", "127.0.0.1: 1", "127.0.0.1:1;{}", '"{}"', "http://{}",
                      "127.0.0.1:1..65", "127.0.0.1:2..1"]
