"""Joins the marked pieces of long messages, and checks their links."""

import re


def joined_pieces(messages):
    whole, link = [], b"end"
    for message in messages:
        mark = re.match(rb"\[anel piece (\w+)>(\w+)\] ", message)
        before, after = mark.groups() if mark else (b"start", b"end")
        assert before == (b"start" if link == b"end" else link), (link, message[:60])
        if before == b"start":
            whole.append(b"")
        whole[-1] += message[mark.end() if mark else 0:]
        link = after
    assert link == b"end", "the last piece is missing"
    return whole
