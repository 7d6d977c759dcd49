"""Checks that includes follow the layering rules, and that the core does no I/O. It uses the preprocessor to find each
file's includes, and the symbol table to find the core's calls."""

import fnmatch
import functools
import itertools
import pathlib
import re
import subprocess
import tempfile
import unittest

from tests.support.harness import BINARIES, REPOSITORY, anel_commands

# These folders of `common` are for the programs. The rest of it is also part of the client library.
FILES, HASH, HTTP, JSON, OS = FOR_PROGRAMS = [f"common/{name}" for name in ("files", "hash", "http", "text/json", "os")]
SYSTEM = [FILES, HASH, OS]
RING = ["ring/core", *SYSTEM, "ring/ledger"]
JOURNAL = "ring/ledger/journal"
LAYERS = ["common", "ring", "store", "programs"]  # each may include only itself and those before it
# The same holds for the folders of the store.
STORE = [f"store/{name}" for name in
         "read search retention keys verify repair mirror export signing backup erase replication".split()]
BASE = [*RING, "ring/transport", "ring/driver"]
# What each module may include beside itself and the library's part of `common`. A file is in the module with the longest
# path that it begins with.
ALLOWED_INCLUDES = {
    "common": [],
    "common/include": [],
    FILES: [HASH],
    HASH: [],
    HTTP: SYSTEM,
    JSON: [],
    OS: [FILES],
    "ring/core": [HASH, JSON],
    "ring/ledger/output": ["ring/core", *SYSTEM],
    "ring/ledger/index": ["ring/core", *SYSTEM, "ring/ledger/output", "ring/ledger/record.hpp"],
    JOURNAL: ["ring/core", *SYSTEM, "ring/ledger/output", "ring/ledger/index", "ring/ledger/record.hpp",
              "ring/ledger/data_folder.hpp", "ring/ledger/ledger_file.hpp"],
    "ring/ledger": ["ring/core", *SYSTEM],
    "ring/transport": ["ring/core", *(f"{OS}/{name}.hpp" for name in ("acceptor", "address", "clock", "keyless_access",
                                                                       "libzmq_workarounds"))],
    "ring/driver": ["ring/core", *SYSTEM, "ring/transport/mailbox.hpp"],
    "ring/example": BASE,
    **{folder: [*BASE, HTTP, JSON, *STORE[:below]] for below, folder in enumerate(STORE)},
    "programs/shared": [*BASE, JSON, "store"],
    "programs/aneld": [*BASE, HTTP, JSON, "store", "programs/shared"],
    "programs/anel": [*BASE, HTTP, JSON, "store", "programs/shared", "client"],
    "client": [],  # the library, which people build into their programs
    "client/include": [],
}
# Headers and symbols of sockets, files, clocks, threads, loggers, the environment and chance.
IMPURE_HEADERS = ["zmq*", "fstream", "iostream", "filesystem", "thread", "mutex", "atomic", "future",
                  "unistd.h", "fcntl.h", "sys/*", "common/base/random_number.hpp"]
IMPURE_SYMBOLS = ["zmq_*", "pthread_*", "std::thread::*", "*::now()", "std::random_device::*", "getenv", "rand",
                  "random", "getrandom", "time", "clock_gettime", "gettimeofday", "nanosleep"]
FILE_SYMBOLS = ["fopen*", "open", "open64", "openat*", "read", "write", "socket"]
# What lies below the storage API. Headers pass these on, so the check is for the words in a file itself.
JOURNAL_WORDS = rf"{JOURNAL}/|\bSegment\b"
# What talks to a user. Nodes log through common/os/log.hpp.
PRINTING_WORDS = r"\b(std::print|std::println|print_error|printf|fprintf|puts|fputs|stdout|stderr|cout|cerr|program_options)\b"
DESCRIPTOR_WORDS = r"\b(errno|PermissionScope|Descriptor|system_calls\.hpp)\b"


def is_in(path, folder):
    """@param folder  may have patterns as its parts"""
    parts, patterns = path.split("/"), folder.split("/")
    return len(parts) >= len(patterns) and all(map(fnmatch.fnmatchcase, parts, patterns))


def allows(folder, header):
    """Code for the programs must be allowed by its own folder's name, so that none of it gets into the library."""
    return is_in(header, folder) and not (folder == "common" and any(is_in(header, one) for one in FOR_PROGRAMS))


def matching(names, patterns):
    return [name for name in names if any(fnmatch.fnmatchcase(name, pattern) for pattern in patterns)]


@functools.cache
def includes(root):
    """{source file: what it includes}. Headers of the system are named and not read."""
    files = sorted(str(path.relative_to(root)) for folder in (*LAYERS, "client")
                   for path in (root / folder).rglob("*.[ch]pp") if not path.is_relative_to(root / "client/example"))
    rules = subprocess.check_output(["g++", "-std=c++23", "-M", "-MG", "-nostdinc", "-w", "-I.", "-Iclient/include", "-Icommon/include",
                                     "-xc++", *files], cwd=root, text=True)
    return {file: rest for _, file, *rest in map(str.split, rules.replace("\\\n", "").splitlines())}


def wrong_arrows(root):
    wrong = []
    for file, headers in includes(root).items():
        room = max((room for room in ALLOWED_INCLUDES if is_in(file, room)), key=len)
        ours = [header for header in headers if (root / header).exists()]
        # Only the folders called `include` are installed.
        allowed = ["common/include" if room.endswith("/include") else "common", room, *ALLOWED_INCLUDES[room]]
        refused = [one for one in ours if ".." in one or not any(allows(folder, one) for folder in allowed)]
        if room == "ring/core":
            refused += matching(headers, IMPURE_HEADERS)
        if room == "common":
            refused += matching(headers, ["zmq*", "thread", "mutex", "common/base/random_number.hpp"])
        wrong += [f"{file} includes {header}" for header in refused]
    return wrong


def upward_includes(root):
    """Unlike wrong_arrows(), this does not depend on ALLOWED_INCLUDES, so no edit of that table can allow one."""
    def layer(path):
        return next((rank for rank, folder in enumerate(LAYERS) if is_in(path, folder)), None)
    return [f"{file} includes {header}" for file, headers in includes(root).items() if layer(file) is not None
            for header in headers if (layer(header) or 0) > layer(file)]


def files_with(root, words, folders):
    return [file for file in includes(root) if any(is_in(file, folder) for folder in folders)
            and re.search(words, re.sub("//.*", "", (root / file).read_text(encoding="utf-8")))]


def calls_of(library):
    """What a library needs from outside."""
    listed = subprocess.check_output(["nm", "--undefined-only", "--demangle", "--just-symbols", library], text=True)
    return listed.splitlines()


class Layering(unittest.TestCase):
    BUILD = pathlib.Path(BINARIES).parent

    def test_each_module_includes_only_its_allowed_dependencies(self):
        self.assertGreater(len(includes(REPOSITORY)), 300)
        self.assertEqual(wrong_arrows(REPOSITORY), [])

    def test_includes_run_from_programs_to_store_to_ring_to_common_and_never_back(self):
        self.assertLessEqual(set(LAYERS), {file.partition("/")[0] for file in includes(REPOSITORY)})
        self.assertEqual(upward_includes(REPOSITORY), [])

    def test_every_upward_include_is_detected(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in LAYERS:
            (root / folder).mkdir()
            (root / folder / "api.hpp").touch()
            (root / folder / "code.cpp").write_text("".join(f"#include <{other}/api.hpp>\n" for other in LAYERS))
        self.assertCountEqual(upward_includes(root), [f"{lower}/code.cpp includes {upper}/api.hpp"
                                                      for lower, upper in itertools.combinations(LAYERS, 2)])

    def test_only_verify_and_repair_use_the_journal_directly(self):
        users = files_with(REPOSITORY, JOURNAL_WORDS, ["store", "programs", "client"])
        self.assertEqual({"/".join(file.split("/")[:2]) for file in users}, {"store/verify", "store/repair"})

    def test_the_store_uses_handles_instead_of_descriptors(self):
        self.assertNotEqual(files_with(REPOSITORY, DESCRIPTOR_WORDS, [FILES]), [])
        self.assertEqual(files_with(REPOSITORY, DESCRIPTOR_WORDS, ["store"]), [])

    def test_the_store_neither_parses_options_nor_prints(self):
        self.assertNotEqual(files_with(REPOSITORY, PRINTING_WORDS, ["programs/anel"]), [])
        self.assertEqual(files_with(REPOSITORY, PRINTING_WORDS, ["store"]), [])

    def test_the_sample_command_compiles(self):
        sample = re.search(r"(?s)```cpp\n(.*?)```", (REPOSITORY / "store/README.md").read_text(encoding="utf-8"))[1]
        self.assertLessEqual(sample.count("\n"), 25)
        subprocess.run(["g++", "-std=c++23", "-fsyntax-only", "-I.", "-Icommon/include", "-xc++", "-"],
                       input=sample, cwd=REPOSITORY, text=True, check=True)

    def test_the_ring_folder_holds_only_the_ring(self):
        self.assertCountEqual([path.name for path in (REPOSITORY / "ring").iterdir() if path.is_dir()],
                              ["core", "ledger", "transport", "driver", "example"])

    def test_every_folder_of_the_store_has_its_place_in_the_order(self):
        self.assertCountEqual([f"store/{path.name}" for path in (REPOSITORY / "store").glob("*/")], STORE)

    def test_each_command_is_the_file_or_folder_of_its_name(self):
        names = {path.stem for path in (REPOSITORY / "programs/anel").iterdir()}
        self.assertEqual(names ^ set(anel_commands()), {"CMakeLists", "main", "command_line", "commands", "support"})

    def test_what_commands_share_includes_no_command(self):
        shared = {header for file, headers in includes(REPOSITORY).items() if is_in(file, "programs/anel/support")
                  for header in headers if is_in(header, "programs/anel")}
        self.assertEqual({header.split("/")[2] for header in shared}, {"support"})

    def test_the_core_uses_no_sockets_files_clocks_threads_or_randomness(self):
        self.assertEqual(matching(calls_of(self.BUILD / "ring/core/libring_core.a"), IMPURE_SYMBOLS + FILE_SYMBOLS), [])

    def test_the_common_module_uses_no_sockets_clocks_threads_or_randomness(self):
        self.assertEqual(matching(calls_of(self.BUILD / "common/libanel_common.a"), IMPURE_SYMBOLS), [])

    def test_the_check_detects_forbidden_symbols_in_a_library(self):
        found = matching(calls_of(self.BUILD / "ring/transport/libring_transport.a"), IMPURE_SYMBOLS)
        self.assertLessEqual({"zmq_bind", "std::chrono::_V2::steady_clock::now()"}, set(found))

    def test_each_kind_of_wrong_include_is_detected(self):
        root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        wrong = [("ring/core", "zmq.hpp"), ("ring/core", "thread"), ("ring/core", "common/base/random_number.hpp"),
                 ("ring/core", "ring/ledger/a.hpp"), ("common", "ring/core/a.hpp"), ("common", "mutex"),
                 ("ring/ledger", "ring/transport/a.hpp"), (FILES, "ring/ledger/a.hpp"),
                 ("client", "common/files/a.hpp"), ("ring/core", "common/os/a.hpp"),
                 ("client", "ring/core/a.hpp"), ("client/include", "common/a.hpp"), ("programs/aneld", "client/a.hpp"),
                 ("programs/aneld", "programs/anel/a.hpp"), ("programs/anel", "programs/aneld/a.hpp"),
                 ("programs/shared", "programs/anel/a.hpp"), ("ring/ledger", "store/keys/a.hpp"),
                 ("store/keys", "store/verify/a.hpp"), ("store/keys", "programs/shared/a.hpp"), ("store/keys", "client/a.hpp"),
                 ("programs/anel", "tests/a.hpp"), ("ring/core", "ring/core/../ledger/a.hpp")]
        for number, (room, header) in enumerate([*wrong, ("ring/core", "common/a.hpp")]):
            (root / room).mkdir(parents=True, exist_ok=True)
            (root / room / f"{number}.cpp").write_text(f"#include <{header}>\n")
            if "/" in header:
                (root / header).parent.mkdir(parents=True, exist_ok=True)
                (root / header).touch()
        self.assertCountEqual(wrong_arrows(root),
                              [f"{room}/{number}.cpp includes {header}" for number, (room, header) in enumerate(wrong)])


if __name__ == "__main__":
    unittest.main()
