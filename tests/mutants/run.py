#!/usr/bin/env python3
"""Mutation testing: applies one deliberate bug at a time to a copy of the tree, and checks that a test fails.

The mutants stand in the .toml files beside this one; README.md there says how to write one. Exit code 0: every mutant
was found. 1: at least one survived, does not apply or does not compile, or the unbroken copy fails. 2: bad usage."""

import argparse
import fcntl
import os
import signal
import sys
import time
from dataclasses import dataclass, replace

from tests.mutants import catalogue
from tests.mutants.steps import Step
from tests.mutants.tree import BuildFailed, Tree


@dataclass
class Outcome:
    mutant: catalogue.Mutant
    word: str  # found, SURVIVED, or INVALID: it does not compile, or its test fails without it, too
    seconds: float
    text: str

    def line(self):
        return f"{self.word:<8}  {self.mutant.name:<48} {self.seconds:5.1f} s  {self.text}"


def try_step(tree, mutant, step):
    """Builds what the step needs, and runs its commands until one fails. @return a word of Outcome, and why"""
    commands = step.commands(tree.binaries, tree.source)
    with tree.broken(mutant):
        try:
            tree.build(step.targets)
        except BuildFailed as failed:
            return "INVALID", f"does not compile: {failed}"
        for command in commands:
            if (result := step.run(command, tree.binaries, tree.source)).failed:
                break
        else:
            return "SURVIVED", "nothing failed"
    if result.timed_out and not mutant.hangs:
        return "SURVIVED", result.why
    # A test that fails without any break would find every mutant.
    if (unbroken := step.run(command, tree.binaries, tree.source)).failed:
        return "INVALID", f"the unbroken copy fails, too: {unbroken.why}"
    return "found", result.why


def try_mutant(tree, mutant, everything):
    began = time.monotonic()
    words, notes = [], []
    for step in mutant.steps:
        word, why = try_step(tree, mutant, step)
        words.append(word)
        notes.append(f"{step.name}: {why}")
        if word != "SURVIVED" and not everything:
            break
    word = min(words, key=["INVALID", "found", "SURVIVED"].index)
    return Outcome(mutant, word, time.monotonic() - began, "; ".join(notes))


def run_all(root, mutants, everything):
    folder = os.path.join(root, "build", "mutants")
    os.makedirs(folder, exist_ok=True)
    with open(os.path.join(folder, "lock"), "w", encoding="utf-8") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        tree = Tree(root, folder)
        try:
            tree.prepare(sorted({target for mutant in mutants for step in mutant.steps for target in step.targets}))
        except BuildFailed as failed:
            sys.exit(f"mutants: the unbroken copy does not compile: {failed}")
        outcomes = []
        for mutant in mutants:
            outcomes.append(try_mutant(tree, mutant, everything))
            print(outcomes[-1].line(), flush=True)
    rest = [outcome for outcome in outcomes if outcome.word != "found"]
    print(f"{len(outcomes)} mutants, {len(outcomes) - len(rest)} found"
          + "".join(f", {outcome.word}: {outcome.mutant.name}" for outcome in rest))
    return 1 if rest else 0


def arguments():
    parser = argparse.ArgumentParser(prog="dev mutants", description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="NAME", help="these mutants alone (a name or the beginning of it)")
    parser.add_argument("--list", action="store_true", help="what each mutant breaks and which tests look for it")
    parser.add_argument("--check", action="store_true", help="only check that every mutant still applies to the sources")
    parser.add_argument("--shard", nargs=2, type=int, default=(1, 1), metavar=("K", "N"), help="every Nth mutant, from the Kth")
    parser.add_argument("--every-step", action="store_true",
                        help="do not stop at the first test that fails: which tests find it at all?")
    parser.add_argument("--with", dest="step", metavar="TEST", help="this test instead of each mutant's own: 'simulate 3000'")
    return parser.parse_args()


def main():
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(128 + signal.SIGTERM))  # as after Ctrl-C: the copy is made whole
    options = arguments()
    here = os.path.dirname(os.path.abspath(__file__))
    root = os.path.normpath(os.path.join(here, "..", ".."))
    mutants = catalogue.load(here, Step.named)
    if options.list:
        for mutant in mutants:
            print(f"{mutant.name}\n    {mutant.breaks}\n    {', '.join(mutant.files())}: {mutant.found_by()}")
        return 0
    try:
        chosen = catalogue.choose(mutants, options.names)
    except KeyError as unknown:
        print(f"mutants: no mutant is called {unknown.args[0]}; --list names them", file=sys.stderr)
        return 2
    if options.step:
        try:
            chosen = [replace(mutant, steps=[Step.named(options.step)]) for mutant in chosen]
        except KeyError as unknown:
            print(f"mutants: {unknown.args[0]}", file=sys.stderr)
            return 2
    faults = catalogue.faults(root, chosen if options.names else mutants)
    for fault in faults:
        print(fault)
    if faults:
        return 1
    if options.check:
        print(f"{len(mutants)} mutants, each applies to the sources once")
        return 0
    shard, shards = options.shard
    return run_all(root, chosen[shard - 1::shards], options.every_step)


if __name__ == "__main__":
    sys.exit(main())
