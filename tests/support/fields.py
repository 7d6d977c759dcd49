"""Awkward JSON events, and what their fields are according to Python's parser and docs/reference/fields.md."""

import csv
import decimal
import io
import json
import operator
import re

from tests.support.harness import REPOSITORY

KEYS = ["a", "b", "a.b", "é", "@t", "q\"\\/", ""]
STRINGS = ["u0012345", "u00123456", "42", "José", "null", "", " ", "a/b", "=1+1", "-5", "'x;'y\n=z", "<tag & more>", "\U0001f600",
           'say "hi"\\', "10.0.0.7", "x\0y", "lone\ud800half", "(none)", "'base64:", "line\r\nbreak\u2028"]
LITERALS = ["42", "42.0", "-5", "1e999", "12345678901234567890123", "true", "null", "NaN", "-Infinity",
            "12345678901234567890124", "4.2e1", "-0.0", "0.00042E+5", "-1e-999"]
PATHS = ["a", "b", "a.b", "b.a", "a.b.a", "é", "@@t", "q\"\\/"]

_page = {}
exec(re.search(r"(?s)```python\n(.*?)```", (REPOSITORY / "docs/reference/fields.md").read_text(encoding="utf-8"))[1], _page)
exact = _page["exact"]


class Literal(str):
    """A number, `true`, `false` or `null`, as it is written."""


class Members(list):
    """An object, with its repeated keys."""


def bytes_of(text):
    return text.encode(errors="surrogatepass")


def written_string(random, text):
    style = random.randrange(5)
    if style == 0:
        units = text.encode("utf-16-be", errors="surrogatepass")
        return '"' + "".join(f"\\u{units[at:at + 2].hex().upper()}" for at in range(0, len(units), 2)) + '"'
    written = json.dumps(text, ensure_ascii=style < 3 or "\ud800" in text)
    return written.replace("/", "\\/").replace("<", "\\u003c") if style == 1 else written


def written_value(random, depth, kind=None):
    def blank():
        return random.choice(["", "", "", " ", "\n\t"])
    kind = random.randrange(8 if depth < 3 else 5) if kind is None else kind
    if kind < 5:
        return written_string(random, random.choice(STRINGS)) if kind < 3 else random.choice(LITERALS)
    parts = [blank() + written_value(random, depth + 1) + blank() for _ in range(random.randrange(4 + (depth == 0)))]
    if kind == 5:
        return f"[{','.join(parts)}]"
    return "{" + ",".join(f"{blank()}{written_string(random, random.choice(KEYS))}{blank()}:{part}" for part in parts) + "}"


def awkward_payload(random):
    event = written_value(random, 0, kind=6).encode()
    return random.choice([event] * 8 + [b" " + event + b"\n", event[:-1], event + b"x", b"[" + event + b"]", b"log: " + event,
                                        b'{"raw":"\xff","b":42,"a":' + event + b"}",
                                        b'{"deep":' + b"[" * 50 + b"]" * 50 + b',"a":' + event + b"}"])


def values_of(payload, field):
    try:
        event = json.loads(payload.decode(errors="replace"), object_pairs_hook=Members, parse_int=Literal,
                           parse_float=Literal, parse_constant=Literal)
    except ValueError:
        return []
    return list(_walk(event, field.removeprefix("@"))) if isinstance(event, Members) else []


def _walk(members, path):
    for key, value in members:
        for element in value if type(value) is list else [value]:
            if key == path:
                yield Literal(json.dumps(element)) if element is None or isinstance(element, bool) else element
            elif path.startswith(key + ".") and isinstance(element, Members):
                yield from _walk(element, path[len(key) + 1:])


def scalars_of(payload, field):
    return {bytes_of(value) for value in values_of(payload, field) if isinstance(value, str)}


ORDERS = {"<": operator.lt, "<=": operator.le, ">": operator.gt, ">=": operator.ge}


def _number(text):
    return decimal.Decimal(text) if re.fullmatch(r"[-+]?(\d+\.?\d*|\.\d+)([eE][-+]?\d+)?", text, re.ASCII) else None


def compares(payload, field, symbol, operand):
    def holds(relation, value):
        if not isinstance(value, str) or isinstance(value, Literal) and value == "null" and symbol != "!=":
            return False
        if _number(operand) is None:
            return relation(bytes_of(value), bytes_of(operand))
        return _number(value) is not None and relation(_number(value), _number(operand))
    values = values_of(payload, field)
    if symbol == "!=":
        return bool(values) and not any(holds(operator.eq, value) for value in values)
    return any(holds(ORDERS[symbol], value) for value in values)


def csv_rows(text):
    return [[exact(cell) for cell in row] for row in csv.reader(io.StringIO(text.decode(), newline=""), strict=True)]
