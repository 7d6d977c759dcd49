"""Ports of this process alone: tests run side by side, and the port of a node that was killed stays its own until it is
back, though nobody listens on it then."""

import random
import socket

_BLOCK = 125  # ports; a process takes one block after the other and never the same port twice
_FIRST = 10_000
_rest = range(0)
_claims = []  # sockets whose names say which blocks are ours; the kernel frees a name when this process ends


def free_ports(count):
    """`count` ports in a row that nobody listens on, below the ephemeral range so that no outgoing connection
    takes them."""
    global _rest
    if count > _BLOCK:
        raise ValueError(f"{count} ports in a row: a block has {_BLOCK}")
    while True:
        if len(_rest) < count:
            _rest = _new_block()
        ports, _rest = _rest[:count], _rest[count:]
        if all(_is_free(port) for port in ports):
            return list(ports)


def free_rows(rows, length):
    """The first ports of so many rows of free ones, one row behind the other."""
    return free_ports(rows * length)[::length]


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
        claim.bind(f"\0anel-ports-{first}")  # a name that needs no file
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
