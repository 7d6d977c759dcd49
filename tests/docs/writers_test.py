"""Checks the table of log writers in docs/reference/sending.md with the real programs, while the sender is killed and
restarted.

`./dev test release` gets the programs.
"""

import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import unittest

from tests.docs.common import REPOSITORY, TIMEOUT, wait_until
from tests.docs.recipes_test import TOOLS, Recipe, program
from tests.support.watched_process import Watched

PAGE = (REPOSITORY / "docs" / "reference" / "sending.md").read_text(encoding="utf-8")

JAVA = """
public class Writer {
    public static void main(String[] arguments) throws Exception {
        %s
        var input = new java.io.BufferedReader(new java.io.InputStreamReader(System.in));
        for (String line; (line = input.readLine()) != null; System.out.println()) log.info(line);
    }
}
"""
LOG4J = """<Configuration><Appenders>
  <%s name="file" fileName="app.log" filePattern="%s" %s><PatternLayout pattern="%%m%%n"/>
    <SizeBasedTriggeringPolicy size="1KB"/><DefaultRolloverStrategy max="1000"/></%s>
</Appenders><Loggers><Root level="info"><AppenderRef ref="file"/></Root></Loggers></Configuration>
"""
SPDLOG = """
#include <spdlog/spdlog.h>
#include <spdlog/sinks/rotating_file_sink.h>
#include <iostream>
int main() {
    const auto log = spdlog::rotating_logger_st("app", "app.log", 4096, 100);
    for (std::string line; std::getline(std::cin, line); std::cout << std::endl) {
        log->info(line);
        log->flush();
    }
}
"""
PYTHON = """
import logging, logging.handlers, sys
logging.basicConfig(level="INFO", handlers=[logging.handlers.%s])
for line in sys.stdin:
    logging.info(line.strip())
    print(flush=True)
"""


class Writers(Recipe):
    def setUp(self):
        super().setUp()
        self.logs = self.folder / "app"

    def follow(self, row):
        """Starts a sender with the options of this row of the table."""
        line, = [line for line in PAGE.splitlines() if line.startswith("| ") and row in line.split("|")[1]]
        options = shlex.split(re.search(r"`(--follow [^`]*)`", line)[1])
        return self.start("anel", "send", "--id", "app", *options, cwd=self.logs, popen=Watched)

    def fed(self, *command, confirms=True):
        """Starts a writer that logs the lines of its standard input. @return a function that gives it some"""
        writer = self.start(*command, cwd=self.logs, stdin=subprocess.PIPE, stdout=subprocess.PIPE)

        def produce(lines):
            writer.stdin.write("".join(line + "\n" for line in lines).encode())
            for _ in lines if confirms else ():
                self.assertEqual(writer.stdout.read(1), b"\n", self.errors.read_text())
        return produce

    def check(self, row, produce, codes=(0,), files=5):
        """Several files are written in each step: while the sender runs, while it is killed, and while it is away."""
        def wait_for_all():
            wait_until(lambda: self.expected[-1] in self.orders(), "the last line is in the ledger")
        sender = self.follow(row)
        wait_until(lambda: list(self.folder.glob(".local/state/anel/*.state")), "the sender has begun")
        for _ in range(3):
            produce(self.new_lines())
            wait_for_all()
            produce(self.new_lines())
            self.kill(sender)
            produce(self.new_lines())
            sender = self.follow(row)
        wait_for_all()
        sender.terminate()
        self.assertIn(sender.wait(TIMEOUT), codes, self.errors.read_text())
        wrong = [pair for pair in zip(self.orders(), self.expected) if pair[0] != pair[1]][:3]
        self.assertEqual((len(self.orders()), wrong), (len(self.expected), []), self.errors.read_text())
        self.assertTrue(3 in codes or "possible loss" not in self.errors.read_text(), self.errors.read_text())
        self.assertGreaterEqual(sum(path.is_file() for path in self.logs.rglob("*")), files, "the log was rotated")

    def rotated_by(self, *directives):
        settings = self.folder / "logrotate.conf"
        settings.write_text(f"{self.logs}/app.log {{\nrotate 100\n" + "\n".join(directives) + "\n}\n")
        settings.chmod(0o644)
        rotate = [program("logrotate", "/usr/sbin"), "--force", "--state", self.folder / "logrotate.status", settings]

        def produce(lines):
            for part in lines[:70], lines[70:]:
                if (self.logs / "app.log").exists():
                    subprocess.run(rotate, check=True, timeout=TIMEOUT)
                with open(self.logs / "app.log", "a", encoding="utf-8") as log:
                    log.writelines(line + "\n" for line in part)
        return produce

    def java(self, logger, *options):
        (self.folder / "Writer.java").write_text(JAVA % logger)
        return self.fed(program("java", "/usr/bin"), *options, self.folder / "Writer.java")

    def log4j(self, appender, pattern, options=""):
        (self.folder / "log4j2.xml").write_text(LOG4J % (appender, pattern, options, appender))
        jars = "/usr/share/java/log4j-api.jar:/usr/share/java/log4j-core.jar"
        return self.java('var log = org.apache.logging.log4j.LogManager.getLogger("app");', "-cp", jars,
                         f"-Dlog4j.configurationFile={self.folder}/log4j2.xml")

    def test_no_line_is_lost_when_logrotate_compresses_immediately(self):
        self.check("logrotate, also", self.rotated_by("create", "compress"))

    def test_no_line_is_lost_when_logrotate_delays_zstd_compression(self):
        self.check("logrotate, also", self.rotated_by("create", "compress", "delaycompress", "compressext .zst",
                                                      f"compresscmd {program('zstd', '/usr/bin')}"))

    def test_no_line_is_lost_when_logrotate_uses_renamecopy(self):
        self.check("logrotate, also", self.rotated_by("create", "renamecopy"))

    def test_no_line_is_lost_when_logrotate_shreds_old_files(self):
        self.check("`shred`", self.rotated_by("create", "compress", "delaycompress", "shred"), codes=(0, 3))

    def test_no_line_is_lost_when_logrotate_moves_files_to_another_folder(self):
        (self.logs / "old").mkdir(mode=0o755)
        self.check("`olddir`", self.rotated_by("create", "compress", "olddir old"))

    def test_no_line_is_lost_when_logrotate_uses_copytruncate(self):
        self.check("`copytruncate`", self.rotated_by("copytruncate"), codes=(3,))

    def test_no_line_is_lost_when_python_logging_rotates_by_size(self):
        handler = 'RotatingFileHandler("app.log", maxBytes=1000, backupCount=100)'
        self.check("Python", self.fed(sys.executable, "-c", PYTHON % handler))

    def test_no_line_is_lost_when_python_logging_rotates_by_time(self):
        feed = self.fed(sys.executable, "-c", PYTHON % 'TimedRotatingFileHandler("app.log", when="S")')

        def produce(lines):
            """The last line is given when the period is over."""
            feed(lines[:-1])
            due = (self.logs / "app.log").stat().st_mtime + 1
            wait_until(lambda: self.errors.touch() or self.errors.stat().st_mtime > due, "a second has passed")
            feed(lines[-1:])
        self.check("Python", produce)

    def test_no_line_from_spdlog_is_lost(self):
        flags = subprocess.check_output(["pkg-config", "--cflags", "--libs", "spdlog"], text=True).split()
        subprocess.run(["g++", "-x", "c++", "-", "-o", self.folder / "writer", *flags], input=SPDLOG, text=True, check=True)
        self.check("spdlog", self.fed(self.folder / "writer"))

    def test_no_line_from_java_util_logging_is_lost(self):
        self.check("java.util.logging", self.java("""
            var log = java.util.logging.Logger.getLogger("app");
            var file = new java.util.logging.FileHandler("app.log.%g", 20000, 100);
            log.setUseParentHandlers(false);
            log.addHandler(file);"""))

    def test_no_line_is_lost_when_log4j_compresses_immediately(self):
        self.check("Log4j 2, `RollingFile`", self.log4j("RollingFile", "app-%i.log.gz"))

    def test_no_line_is_lost_when_log4j_uses_a_memory_mapped_file(self):
        (self.folder / "log4j2.xml").write_text(re.sub(r' filePattern="[^"]*"|<SizeBased.*"1000"/>', "",
                                                       LOG4J % ("MemoryMappedFile", "", "", "MemoryMappedFile")))
        jars = "/usr/share/java/log4j-api.jar:/usr/share/java/log4j-core.jar"
        self.check("`MemoryMappedFile`", self.java('var log = org.apache.logging.log4j.LogManager.getLogger("app");', "-cp", jars,
                                                   f"-Dlog4j.configurationFile={self.folder}/log4j2.xml"), files=1)

    def test_no_line_from_svlogd_is_lost(self):
        (self.logs / "config").write_text("s2000\nn0\n")
        self.check("svlogd", self.fed(program("svlogd", "/usr/bin", "/usr/sbin"), "-l", "100", ".", confirms=False))

    def test_no_line_is_lost_when_svlogd_compresses_old_files(self):
        (self.logs / "config").write_text("s2000\nn0\n!gzip\n")
        self.check("svlogd", self.fed(program("svlogd", "/usr/bin", "/usr/sbin"), "-l", "100", ".", confirms=False))

    def test_no_line_from_rotatelogs_is_lost(self):
        feed = self.fed(program("rotatelogs", "/usr/bin"), "-n", "100", "app.log", "1K", confirms=False)

        def produce(lines):
            """It rotates only between two reads."""
            for part in lines[:100], lines[100:]:
                feed(part)
                wait_until(lambda last=part[-1]: any(last in path.read_text() for path in self.logs.iterdir()), "it has written")
        self.check("rotatelogs", produce)

    def test_no_line_from_postgresql_is_lost(self):
        programs = max([*TOOLS.glob("usr/lib/postgresql/*/bin"), pathlib.Path("/")], key=lambda path: len(str(path)))
        if not (programs / "initdb").exists():
            self.skipTest("PostgreSQL is missing")
        # It refuses to run as root, and another user may not reach this repository.
        shutil.copytree(TOOLS / "usr/share/postgresql", self.folder / "pg/usr/share/postgresql", symlinks=True)
        programs = shutil.copytree(programs.parent, self.folder / "pg" / programs.parent.relative_to(TOOLS)) / "bin"
        user = ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] if os.getuid() == 0 else []
        for folder in self.folder.parent, self.folder:
            folder.chmod(folder.stat().st_mode | 0o011)
        self.logs.chmod(0o777)
        subprocess.run([*user, programs / "initdb", "--no-sync", "--username=anel", "--auth=trust", "data"], cwd=self.logs, check=True,
                       stdout=subprocess.DEVNULL)
        self.start(*user, programs / "postgres", "-D", "data", "-h", "", "-k", self.logs, "-c", "logging_collector=on",
                   "-c", f"log_directory={self.logs}", "-c", "log_min_error_statement=panic", cwd=self.logs)
        psql = [programs / "psql", "--host", self.logs, "--username=anel", "--dbname=postgres", "--quiet", "--command"]
        wait_until(lambda: subprocess.run([*psql, ""], capture_output=True, check=False).returncode == 0, "PostgreSQL answers")

        def produce(lines):
            raises = "".join(f"RAISE LOG '{line}';" for line in lines)
            subprocess.run([*psql, f"DO $$ BEGIN {raises} END $$"], check=True)
            before = len(list(self.logs.glob("*.log")))
            wait_until(lambda: subprocess.check_output([*psql, "SELECT pg_rotate_logfile()"]) and
                       len(list(self.logs.glob("*.log"))) > before, "there is a new file")
        self.check("PostgreSQL", produce)


if __name__ == "__main__":
    unittest.main()
