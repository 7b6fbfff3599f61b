# SPDX-License-Identifier: Apache-2.0
"""What a campaign tells scripts/soak about itself, and how it runs parts of itself at once."""

import multiprocessing
import subprocess
import sys
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass

from lab.waiting import Broken

# The options of unshare. With ENDING, every process ends with the campaign, however that ends.
NETWORK = ("--net",)
ENDING = ("--net", "--pid", "--mount-proc", "--kill-child=TERM")


@dataclass(frozen=True)
class Option:
    """`kind` is N for a number, NAME for a repeatable name, PROGRAM, FOLDER, or empty."""

    flag: str
    kind: str
    help: str
    default: int | None = None


SEED = Option("--seed", "N", "draw the same again")


@dataclass(frozen=True)
class Campaign:
    """The constant CAMPAIGN of a package, whose docstring is its help, and whose `main` runs it."""

    options: Sequence[Option]
    # The programs that it needs, and the option of scripts/setup that installs them.
    tools: Sequence[str] = ()
    setup: str = "--test"
    # A command that installs more, in the root of the project.
    install: Sequence[str] = ()
    python: str = sys.executable
    # What is built unless --pingd is given.
    products: Sequence[str] = ("pingd", "pingctl")
    is_optimised: bool = True
    namespaces: Sequence[str] = NETWORK
    needs_root: bool = False
    # Whether it freezes disks, which needs the guard of sickness.py.
    has_disks: bool = False


def chosen(names: Sequence[str], known: Iterable[str]) -> Sequence[str]:
    """Refuses a name of --only that the campaign does not have."""
    known = list(known)
    for name in names:
        if name not in known:
            print(f"soak: there is no {name}; use {', '.join(known)}", file=sys.stderr)
            sys.exit(64)
    return names


def exit_code(run: Callable[[], int | None]) -> int:
    try:
        return run() or 0
    except (Broken, subprocess.TimeoutExpired) as error:
        print(f"BROKEN: {error}", flush=True)
        return 1
    except KeyboardInterrupt:
        return 130


def in_processes(runs: Iterable[Callable[[], None]]) -> int:
    """Runs each in a fork of this process, all at once."""
    def run_alone(run: Callable[[], None]) -> None:
        sys.exit(exit_code(run))

    context = multiprocessing.get_context("fork")
    processes = [context.Process(target=run_alone, args=(run,)) for run in runs]
    for process in processes:
        process.start()
    try:
        for process in processes:
            process.join()
    except KeyboardInterrupt:
        for process in processes:
            process.join(1)
            process.terminate()
        raise
    return int(any(process.exitcode for process in processes))


def part(name: str) -> list[str]:
    """The command that runs this campaign again in new namespaces, with `options.part` set."""
    return ["unshare", *ENDING, sys.executable, "-B", *sys.argv, "--part", name]
