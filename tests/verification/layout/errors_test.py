"""A header that another folder includes says which errors each of its public functions can return in a Result.

A function's comment says "Fails with `disk_full` or `io_failed`", or "Fails like other_function()". Errors that several
functions share are stated once: "All functions can fail with ..." in the comment of their class or header, or "These
functions can fail with ..." above declarations that have no blank line between them."""

import dataclasses
import os
import re
import unittest

from tests.support.harness import REPOSITORY

# The sentence must name something: a code, a callback, another function or a class.
STATEMENT = r" (?:only )?(?:with|like) [^.]*?(?:`\w+`|\w\(\)|[A-Z][a-z])"
OWN_ERRORS = re.compile(r"\b[Ff]ails?" + STATEMENT)
SHARED_ERRORS = re.compile(r"\bfunctions can fail" + STATEMENT)
FAILURE = re.compile(r"\b[Ff]ails? (?:only )?(?:with|like) .*?(?:\. |$)")
COMMENT = re.compile(r"//.*(?:\n *//.*)*")
LISTED_WORD = re.compile(r"(?:\bwith|\bor|\band|,) `(\w+)`")
FUNCTION = re.compile(r"(?:template <.*?> )?(?:\[\[\w+\]\] |(?:static|virtual|inline|friend|constexpr) )*"
                      r"(?:Read)?Result<[^()=]*> (\w+|operator\(\))\(")
TYPE = re.compile(r"(?:template <.*> )?(class|struct) \w+[^()]*$")
TOKEN = re.compile(r"""//.* | ^\#.* | "(?:\\.|[^"\\])*" | (?<!\w)'(?:\\.|[^'\\])'  # comments, directives and literals
                       | ^\ *(?:public|private|protected): | \n\n | [^{};/"'\n]+ | (?s:.)""", re.MULTILINE | re.VERBOSE)


@dataclasses.dataclass
class Scope:
    is_visible: bool  # False in the body of a function, and in a private type
    has_errors: bool  # its comment, or that of an enclosing scope, states the errors of its functions
    is_public: bool = True


def prose(comment):
    return " ".join(re.sub(r"//[/<]*", " ", comment).split())


def functions(text):
    """Yields the name of each public function that returns a Result, and whether its errors are stated."""
    summary = re.match(r"(?://.*\n)*", text)[0]
    scopes = [Scope(True, bool(SHARED_ERRORS.search(prose(summary))))]
    comment, code, group_has_errors = "", "", False
    for match in TOKEN.finditer(text, len(summary)):
        token, scope = match[0], scopes[-1]
        if token.startswith("//"):
            comment += "" if token.startswith("///<") else token
        elif token == "\n\n":
            comment, group_has_errors = "", False
        elif token.strip() in ("public:", "private:", "protected:"):
            scope.is_public = token.strip() == "public:"
        elif token in ("{", "}", ";") and code.count("(") == code.count(")"):
            code, comment = " ".join(code.split()), prose(comment)
            is_visible, is_shared = scope.is_visible and scope.is_public, bool(SHARED_ERRORS.search(comment))
            if is_visible and (function := FUNCTION.match(code)):
                group_has_errors |= is_shared
                yield function[1], scope.has_errors or group_has_errors or bool(OWN_ERRORS.search(comment))
            if token == "{":
                kind = TYPE.match(code)
                scopes.append(Scope(is_visible and bool(kind or code.startswith("namespace")),
                                    scope.has_errors or is_shared, not kind or kind[1] == "struct"))
            elif token == "}":
                scopes.pop()
            comment, code = "", ""
        elif token[0] not in "#\"'":
            code += token
    assert len(scopes) == 1, "unbalanced braces"


def named_codes(text):
    """The words in backquotes that the sentences about errors list, except for the header's own identifiers."""
    identifiers = set(re.findall(r"\w+", COMMENT.sub("", text)))
    return [word for word in LISTED_WORD.findall(failures(text)) if word not in identifiers]


def failures(text):
    """The sentences about errors."""
    return " ".join(sentence for comment in COMMENT.findall(text) for sentence in FAILURE.findall(prose(comment)))


def product(root):
    """{path: text} of the C++ files."""
    return {str(path.relative_to(root)): path.read_text(encoding="utf-8")
            for folder in ("common", "ring", "features", "programs", "client") for path in sorted((root / folder).rglob("*.[ch]pp"))}


def shared_headers(files):
    """The headers that a file in another folder includes."""
    return sorted({header for path, text in files.items() for header in re.findall(r'#include "(.*)"', text)
                   if header in files and os.path.dirname(header) != os.path.dirname(path)})


def existing_codes(files):
    """The values of ErrorCode, of ReadFault for a ReadResult, and of the client library's Code."""
    enums = re.findall(r"enum class (?:ErrorCode|ReadFault|Code) \{(.*?)\};", "".join(files.values()), re.DOTALL)
    return set(re.findall(r"^ *(\w+),", "".join(enums), re.MULTILINE))


def faults(files):
    existing, found = existing_codes(files), []
    declarations = COMMENT.sub("", "".join(text for path, text in files.items() if path.endswith(".hpp")))
    declared = set(re.findall(r" (\w+)\(", declarations))
    for header in shared_headers(files):
        found += [f"{header}: {name}() does not state its errors" for name, is_stated in functions(files[header])
                  if not is_stated]
        found += [f"{header}: `{code}` is not an error code" for code in named_codes(files[header]) if code not in existing]
        found += [f"{header}: {name}() does not exist" for name in re.findall(r"(\w+)\(\)", failures(files[header]))
                  if name not in declared]
    return found


EXAMPLE = """\
namespace anel {
/// May fail with `disk_full`.
[[nodiscard]] Result<void> stated(Options options = {});
[[nodiscard]] Result<std::vector<int>> bare();
/// Fails with an error if something is wrong.
inline Result<void> vague() { return Result<void>{}; }
/// Fails like stated() or renamed(), or
/// with `disk_ful`.
Result<void> misspelled();

/// All functions can fail with `disk_full`.
class Covered {
public:
    Result<void> covered();
};

class Uncovered {
    Result<void> hidden();

public:
    static ReadResult<int> member();
    // These functions can fail like stated().
    Result<void> first();
    Result<void> second();

    Result<void> after_group();

private:
    struct Inner {
        Result<void> hidden();
    };
};
}
"""


class Errors(unittest.TestCase):
    maxDiff = None

    def test_headers_that_other_folders_use_state_their_errors(self):
        files = product(REPOSITORY)
        self.assertGreater(len(shared_headers(files)), 100)
        self.assertEqual(faults(files), [], __doc__)

    def test_missing_errors_and_unknown_names_are_detected(self):
        files = {"a/codes.hpp": "enum class ErrorCode {\n    disk_full,\n};\n", "a/api.hpp": EXAMPLE}
        self.assertEqual(faults(files | {"a/user.cpp": '#include "a/api.hpp"\n'}), [])
        self.assertEqual(faults(files | {"a/b/user.cpp": '#include "a/api.hpp"\n'}), [
            *(f"a/api.hpp: {name}() does not state its errors" for name in ("bare", "vague", "member", "after_group")),
            "a/api.hpp: `disk_ful` is not an error code", "a/api.hpp: renamed() does not exist"])


if __name__ == "__main__":
    unittest.main()
