# SPDX-License-Identifier: Apache-2.0
"""The command line of scripts/soak: prepares a campaign, and runs it in its namespaces."""

import argparse
import importlib
import inspect
import os
import random
import shutil
import signal
import subprocess
import sys
from pathlib import Path
from types import ModuleType
from typing import Any, NoReturn

from lab import REPOSITORY
from lab.campaign import SEED, Campaign, exit_code

# The first one is the default.
NAMES = ["load", "kills", "deploys", "one-host", "containers", "stack", "restarts", "certificates",
         "proxies", "events", "sqs", "crowd", "downloads", "churn", "doctor", "serf", "guest",
         "api", "clients"]
USAGE = """Usage: scripts/soak [--CAMPAIGN] [--pingd PROGRAM] [OPTION...] [--help]

Builds pingd, and runs it among real programs, under load and faults. A campaign's own --help says
what it does, and when it fails.

{}

Exit codes: 1 if something is broken, 69 if a program or the right to make namespaces is missing,
and 77 if the campaign needs root."""


def refuse(reason: str, code: int = 64) -> NoReturn:
    print(f"soak: {reason}", file=sys.stderr)
    sys.exit(code)


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        refuse(f"{message} (try --help)")


def number(text: str) -> int:
    if not (text.isascii() and text.isdigit()):
        raise argparse.ArgumentTypeError(f"{text} is no number")
    return int(text)


def program(text: str) -> Path:
    if not (found := shutil.which(os.path.abspath(text)) or shutil.which(text)):
        raise argparse.ArgumentTypeError(f"{text} is no program")
    return Path(found).resolve()


def file(text: str) -> Path:
    if not os.path.isfile(text):
        raise argparse.ArgumentTypeError(f"{text} is no file")
    return Path(text).resolve()


KINDS: dict[str, dict[str, Any]] = {
    "": {"action": "store_true"},
    "N": {"metavar": "N", "type": number},
    "NAME": {"metavar": "NAME", "action": "append", "default": []},
    "PROGRAM": {"metavar": "PROGRAM", "type": program},
    "FILE": {"metavar": "FILE", "type": file},
    "FOLDER": {"metavar": "FOLDER", "type": lambda text: Path(text).resolve()},
}


def module(name: str) -> ModuleType:
    return importlib.import_module(name.replace("-", "_"))


def described(name: str) -> str:
    return inspect.getdoc(module(name)) or ""


def parse(name: str, campaign: Campaign) -> argparse.Namespace:
    parser = Parser(prog=f"scripts/soak --{name}", description=described(name), allow_abbrev=False,
                    formatter_class=argparse.RawDescriptionHelpFormatter)
    for option in campaign.options:
        default = "" if option.default is None else f" (default {option.default})"
        parser.add_argument(option.flag, help=option.help + default,
                            **{"default": option.default} | KINDS[option.kind])
    parser.add_argument("--pingd", **KINDS["PROGRAM"],
                        help="a pingd that is built already, with pingctl beside it")
    parser.add_argument("--inside", f"--{name}", action="store_true", help=argparse.SUPPRESS)
    parser.add_argument("--part", help=argparse.SUPPRESS)
    return parser.parse_args()


def require(campaign: Campaign) -> list[str]:
    """Refuses if something is missing. Returns the words in front of the campaign's command."""
    is_root = os.geteuid() == 0
    if campaign.needs_root and not is_root:
        refuse("this campaign needs root; use sudo", 77)
    for tool in campaign.tools:
        if not shutil.which(tool):
            refuse(f"there is no {tool}; scripts/setup {campaign.setup} installs it", 69)
    if campaign.install and subprocess.call(campaign.install, cwd=REPOSITORY) != 0:
        refuse("the campaign's tools cannot be installed", 69)
    if not campaign.namespaces:
        return []
    words = ["unshare", *campaign.namespaces, *([] if is_root else ["--map-root-user"])]
    trial = "nft add table ip trial" if "nft" in campaign.tools else "ip link set lo up"
    if subprocess.call([*words, *trial.split()]) != 0:
        refuse("this campaign needs a network namespace; use sudo", 69)
    guard = [sys.executable, "-B", str(Path(__file__).with_name("lab") / "sickness.py")]
    return [*guard, *words, "--mount"] if campaign.has_disks else words


def build(campaign: Campaign) -> Path:
    script = """set -eo pipefail; scripts/setup >&2; source scripts/parts/build.bash
        for product in "$@"; do "$0" --product "$product" >&2; done
        "$0" --show-bin-path"""
    kind = "release_build" if campaign.is_optimised else "quick_build"
    built = subprocess.run(["bash", "-c", script, kind, *campaign.products], cwd=REPOSITORY,
                           stdout=subprocess.PIPE, text=True)
    if built.returncode != 0:
        refuse("the build has failed", 1)
    return Path(built.stdout.strip(), "pingd")


def build_image(pingd: Path) -> Path:
    folder = REPOSITORY / ".build/soak-image"
    shutil.rmtree(folder, ignore_errors=True)
    if subprocess.call(["scripts/packaging/image", "--programs", pingd.parent, "--output", folder],
                       cwd=REPOSITORY, stdout=sys.stderr) != 0:
        refuse("the image cannot be built", 1)
    return next(folder.iterdir())


def subject(campaign: Campaign, options: argparse.Namespace) -> list[str]:
    """Builds what the campaign tests, unless it is given. Returns the option that names it."""
    if "image" in options:
        return ["--image", str(options.image or build_image(options.pingd or build(campaign)))]
    return ["--pingd", str(options.pingd or build(campaign))]


def run_inside(name: str, campaign: Campaign, options: argparse.Namespace) -> int:
    # The first process of a namespace ignores a signal for which it has no handler.
    signal.signal(signal.SIGTERM, signal.default_int_handler)
    if campaign.namespaces:
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    if SEED in campaign.options:
        options.seed = random.randrange(10 ** 9) if options.seed is None else options.seed
        print("seed", options.seed, flush=True)
    options.programs = options.pingd and options.pingd.parent
    return exit_code(lambda: module(f"{name}.main").run(options))


def main() -> int:
    words = sys.argv[1:]
    named = [name for name in NAMES if f"--{name}" in words]
    if not named and "--help" in words:
        print(USAGE.format("\n".join(
            f"  --{name:14}{described(name).splitlines()[0]}" for name in NAMES)))
        return 0
    name = (named or NAMES)[0]
    campaign: Campaign = module(name).CAMPAIGN
    options = parse(name, campaign)
    if "--inside" in words:
        return run_inside(name, campaign, options)
    os.environ["PATH"] += ":/usr/sbin:/sbin"
    # Nodes without a key share this one, not that of the user who runs the campaign.
    os.environ["XDG_STATE_HOME"] = str(REPOSITORY / ".build/soak-state")
    before = require(campaign)
    command = [*before, campaign.python, "-B", __file__, *words, *subject(campaign, options),
               "--inside"]
    os.execvp(command[0], command)


if __name__ == "__main__":
    sys.exit(main())
