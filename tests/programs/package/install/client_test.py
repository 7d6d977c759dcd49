"""Builds client/example against an installed copy of the library, as an external user would."""

import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.support.harness import BINARIES, REPOSITORY
from tests.support.killed_nodes import push_while_nodes_die
from tests.support.ports import free_ports
from tests.support.ring import Ring

BUILD = pathlib.Path(BINARIES).parent
EXAMPLE = REPOSITORY / "client" / "example"
PUBLIC = {"client.hpp", "error.hpp", "ids.hpp", "options.hpp", "outcome.hpp", "producer.hpp", "reader.hpp",
          "strong.hpp", "timing.hpp"}


def run(*command, **options):
    """What it prints. A command that fails, fails the test with all that it said."""
    done = subprocess.run([str(word) for word in command], capture_output=True, text=True, timeout=900, check=False,
                          **options)
    if done.returncode != 0:
        raise AssertionError(f"{command} ended with {done.returncode}:\n{done.stdout}\n{done.stderr}")
    return done.stdout


class Installed(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.folder = tempfile.TemporaryDirectory(prefix="anel-install-")
        cls.addClassCleanup(cls.folder.cleanup)
        cls.prefix = pathlib.Path(cls.folder.name, "prefix")
        run("cmake", "--install", BUILD, "--prefix", cls.prefix)

    def in_a_folder(self, name):
        folder = pathlib.Path(self.folder.name, name)
        folder.mkdir()
        return folder

    def works(self, program):
        """It pushes to a ring of one node, made of the installed programs, and its messages stand in output.txt."""
        with Ring(self.prefix / "bin", nodes=1) as ring:
            ring.wait_healthy()
            run(program, ring.addresses(), "breakfast", input="tea\ncoffee\n")
            self.assertEqual(ring.output().messages, [b"tea", b"coffee"])
            self.assertEqual(ring.stop(), [0])

    def use_keys(self, push, read):
        with Ring(BINARIES, 1, feeds=True) as ring:
            ring.wait_healthy()
            ring.anel_key("new", "tea")
            with_key = dict(os.environ, ANEL_KEY=ring.key_file("tea"))
            run(push, ring.addresses(), "tea", input="green\n", env=with_key)
            with self.assertRaisesRegex(AssertionError, "(?s)ended with 1.*wrong_name"):
                run(push, ring.addresses(), "coffee", input="black\n", env=with_key)
            with subprocess.Popen([read, ring.feed(0)], stdout=subprocess.PIPE, env=with_key) as reader:
                line = reader.stdout.readline()
                reader.kill()
            self.assertEqual(line, b"1 green\n")

    def reads(self, program):
        """It prints the messages of a ring from the second one on."""
        [port] = free_ports(1)
        with Ring(self.prefix / "bin", nodes=1, settings={"ANEL_FEED_PORT": str(port)}) as ring:
            ring.wait_healthy()
            self.assertEqual(ring.anel("send", "-", input="tea\ncoffee\n").returncode, 0)
            with subprocess.Popen([program, f"127.0.0.1:{port}", "2"], stdout=subprocess.PIPE) as reader:
                line = reader.stdout.readline()
                reader.kill()
            self.assertEqual(line, b"2 coffee\n")

    def with_cmake(self, folder, version="3.0"):
        text = (EXAMPLE / "CMakeLists.txt").read_text(encoding="utf-8")
        wanted = re.sub(r"find_package\(anel [\d.]+ ", f"find_package(anel {version} ", text)
        self.assertIn(f"anel {version} ", wanted)
        (folder / "CMakeLists.txt").write_text(wanted, encoding="utf-8")
        for source in EXAMPLE.glob("*.cpp"):
            shutil.copy(source, folder)
        return subprocess.run(["cmake", "-S", folder, "-B", folder / "build", f"-DCMAKE_PREFIX_PATH={self.prefix}",
                               "-DCMAKE_CXX_FLAGS=-Wall -Wextra -Werror"], capture_output=True, text=True, check=False)

    def test_a_project_built_with_find_package_can_send_and_read(self):
        folder = self.in_a_folder("cmake")
        configured = self.with_cmake(folder)
        self.assertEqual(configured.returncode, 0, configured.stderr)
        run("cmake", "--build", folder / "build")
        program = folder / "build" / "push"
        self.works(program)
        self.reads(folder / "build" / "read")
        self.use_keys(program, folder / "build" / "read")
        push_while_nodes_die(self, self.prefix / "bin", lambda nodes: [program, nodes, "tea"])

    def test_find_package_rejects_a_version_that_is_not_installed(self):
        configured = self.with_cmake(self.in_a_folder("later"), "9.0")
        self.assertNotEqual(configured.returncode, 0)
        self.assertIn("compatible with requested version", " ".join(configured.stderr.split()))

    def test_a_program_built_with_the_flags_of_pkg_config_works(self):
        folder = self.in_a_folder("pkg-config")
        found = next(self.prefix.rglob("anel.pc"))
        environment = dict(os.environ, PKG_CONFIG_PATH=str(found.parent))
        version = run(self.prefix / "bin" / "aneld", "--version").split()[1]
        self.assertEqual(run("pkg-config", "--modversion", "anel", env=environment).strip(), version)
        flags = run("pkg-config", "--cflags", "--libs", "anel", env=environment).split()
        run("g++", "-std=c++23", "-Wall", "-Wextra", "-Werror", EXAMPLE / "push.cpp", "-o", folder / "push", *flags)
        self.works(folder / "push")

    def test_a_cpp20_program_is_told_to_use_cpp23_without_a_flood_of_errors(self):
        for name in "client", "producer", "reader":
            done = subprocess.run(["g++", "-std=c++20", "-fsyntax-only", "-I", self.prefix / "include", "-xc++", "-"],
                                  input=f"#include <anel/{name}.hpp>\n", capture_output=True, text=True, check=False)
            errors = [line for line in done.stderr.splitlines() if "error: " in line]
            self.assertRegex(errors[0], "#error .*compile with -std=c[+][+]23")
            self.assertEqual(len(errors), 2, done.stderr)  # the second one only stops the compiler

    def test_the_static_library_can_be_linked_into_a_shared_library(self):
        folder = self.in_a_folder("shared")
        archive = next(self.prefix.rglob("libanel.a"))
        run("g++", "-shared", "-o", folder / "all.so", "-Wl,--whole-archive", archive, "-Wl,--no-whole-archive",
            "-lzmq", "-pthread")

    def test_only_the_files_that_users_need_are_installed(self):
        headers = {path.name for path in (self.prefix / "include" / "anel").iterdir()}
        self.assertEqual(headers, PUBLIC)
        for name in PUBLIC:
            text = (self.prefix / "include" / "anel" / name).read_text(encoding="utf-8")
            self.assertNotIn('#include "', text, name)
            self.assertNotIn("#define", text, name)


class Subproject(unittest.TestCase):
    def test_the_examples_in_the_guide_work_without_the_server_dependencies(self):
        folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory(prefix="anel-subproject-")))
        guide = (REPOSITORY / "docs/guides/cpp.md").read_text(encoding="utf-8")
        examples = re.findall(r"```cpp\n(.*?)```\n\n```text\n(.*?)```", guide, re.DOTALL)
        self.assertEqual(len(examples), 3)
        hidden = [f"-DCMAKE_DISABLE_FIND_PACKAGE_{name}=ON"
                  for name in ("Boost", "OpenSSL", "ZLIB", "nlohmann_json", "prometheus-cpp")]
        ways = {"subdirectory": f"add_subdirectory({REPOSITORY} anel)",
                "fetched": f"include(FetchContent)\nFetchContent_Declare(anel SOURCE_DIR {REPOSITORY})\n"
                           "FetchContent_MakeAvailable(anel)"}
        feeds = free_ports(1)
        with Ring(BINARIES, nodes=1, settings={"ANEL_FEED_PORT": str(feeds[0])}) as ring:
            for way, lines in ways.items():
                project = folder / way
                project.mkdir()
                text = f"cmake_minimum_required(VERSION 3.25)\nproject(app CXX)\n{lines}\nadd_library(common INTERFACE)\n"
                for number, (code, _) in enumerate(examples):
                    code = code.replace("127.0.0.1:5001..5003", ring.addresses()).replace("7001..7003", str(feeds[0]))
                    (project / f"{number}.cpp").write_text(code, encoding="utf-8")
                    text += f"add_executable(app{number} {number}.cpp)\ntarget_link_libraries(app{number} PRIVATE anel::client)\n"
                (project / "CMakeLists.txt").write_text(text, encoding="utf-8")
                run("cmake", "-G", "Ninja", "-S", project, "-B", project / "build", "-DCMAKE_UNITY_BUILD=ON", *hidden)
            run("cmake", "--build", folder / "fetched/build")  # the two ways differ only while configuring
            for number, (_, shown) in enumerate(examples):
                self.assertEqual(run(folder / f"fetched/build/app{number}"), shown)


if __name__ == "__main__":
    unittest.main()
