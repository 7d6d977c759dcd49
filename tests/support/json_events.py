"""Payloads for each kind of `jsonl` line. docs/reference/json.md has the rules."""


def nested(levels):
    return b'{"a":' * levels + b"1" + b"}" * levels


# Stored in `json` alone.
VERBATIM = [b'{"verb":"create","user":"ana"}', b"{}", b'{"verb": "get", "size": 1.50, "id": 12345678901234567890123}',
            b'{"verb":"get","Verb":[1],"verb":{},"":null}', b'{"sequence":0,"client":"admin","json":{},"message":"x"}',
            b'{"a":1,"timestamp":2,"message_base64":"/w=="}', b'{"a":[-1e300,1E-300,%s]}' % (b"9" * 308), nested(30),
            rb'{"user":"Jos\u00e9","path":"\/home\/quarterly"}', rb'{"said":"\"hi\"\n\ud83d\ude00","dir":"C:\\u0000"}',
            '{"city":"São Paulo \uffff"}'.encode()]
# Stored in both `message` and `json`.
REWRITTEN = [b'{\r\n\t"verb": "create",\n\t"user": "bia"\n}', b'{"a":1,"json":{"b":"\\\\"}}\n', b" {} ", b"{}\r\n",
             '{"a":"\x7f\x85\u2028\u2029"}'.encode(), b'{"a":\n{"sequence":1,"client":"admin"}\n}']
# Also stored in both, and `json` has these values.
SANITIZED = {rb'{"verb":"create","user":"caio","search":"tea\u0000"}': {"verb": "create", "user": "caio", "search": "tea\ufffd"},
             rb'{"a":"\ud83d"}': {"a": "\ufffd"}, rb'{"\uDE00":1}': {"\ufffd": 1},
             rb' {"a":"\ud83d\ud83d\ude00\ude00\ud83d\u0000\ud83d\\u0000\ud83d\u0041"}' b"\n":
                 {"a": "\ufffd\U0001f600\ufffd\ufffd\ufffd\ufffd\\u0000\ufffdA"}}
# Stored in `message` or `message_base64` alone.
STRINGS = [b"", b"a stray line", b"[{}]", b"7", b"{", b"}}", b'x,"json":{}', b'{"a":1},"client":"admin"', b'{"a":1}}\n{"sequence":1',
           b"{}{}", b'{"a":NaN}', b'{"a":"\n"}', b"\xef\xbb\xbf{}", b'{"a":"\xff"}', b'{"a":"\xed\xa0\x80"}',
           rb'{"a":"\ud83d\u12"}', rb'{"a":"\u0000","b":1e999}', nested(31), b'{"a":1e999}', b'{"a":0e-18446744073709551617}',
           b'{"a":%s}' % (b"9" * 309), b'{"a":%s}' % (b"9" * 5000), b'{"a":"%s"}' % (b"\x7f" * 100)]
PAYLOADS = VERBATIM + REWRITTEN + list(SANITIZED) + STRINGS
