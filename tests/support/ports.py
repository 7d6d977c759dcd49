"""Reserves ports for this process, so that tests can run in parallel. A port stays reserved while its node is down."""

import random
import socket

_BLOCK = 125  # ports per block; a process reserves blocks as needed, and never reuses a port
_FIRST = 10_000
_rest = range(0)
_claims = []  # one Unix socket per reserved block; the kernel releases its name when this process exits


def free_ports(count):
    """Returns `count` consecutive unused ports. They are below the ephemeral range, so no outgoing connection can take them."""
    global _rest
    if count > _BLOCK:
        raise ValueError(f"{count} ports in a row: a block has {_BLOCK}")
    while True:
        if len(_rest) < count:
            _rest = _new_block()
        ports, _rest = _rest[:count], _rest[count:]
        if all(_is_free(port) for port in ports):
            return list(ports)


def free_port_ranges(count, length):
    """Reserves `count` adjacent ranges of `length` ports, and returns the first port of each."""
    return free_ports(count * length)[::length]


def _new_block():
    try:
        with open("/proc/sys/net/ipv4/ip_local_port_range", encoding="ascii") as file:
            end = max(int(file.read().split()[0]), _FIRST + 32 * _BLOCK)
    except OSError:
        end = 32768
    blocks = list(range(_FIRST, end - _BLOCK + 1, _BLOCK))
    random.shuffle(blocks)
    for first in blocks:
        if _claim(first):
            return range(first, first + _BLOCK)
    raise RuntimeError("no free ports")


def _claim(first):
    claim = socket.socket(socket.AF_UNIX)
    try:
        claim.bind(f"\0anel-ports-{first}")  # an abstract socket name, which needs no file
    except OSError:
        claim.close()
        return False
    _claims.append(claim)
    return True


def _is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
        return True
