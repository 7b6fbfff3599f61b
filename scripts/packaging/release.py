# SPDX-License-Identifier: Apache-2.0
"""Makes a release of the last commit, and prints the command that tags it.

Refuses a version with -dev, and a changelog that has no date for it. Records what the release
promises in Tests/Released, and commits that. Then it runs the checks for which CI has no time, and
builds the archives, the packages and the image into .build/release-VERSION.

With --rehearse it runs those checks and builds on any commit, and records and tags nothing.

That takes three hours or more on two cores, and needs root. A step that has passed runs again only
if one of its inputs has changed, so the same command goes on after an interruption or a mend.
"""

import argparse
import datetime
import hashlib
import os
import re
import shutil
import subprocess
import sys
import textwrap
import time
from collections.abc import Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn

from lab.releases import commit_of

VERSION_FILE = "Sources/Gateway/Shared/GatewayAPI/Node.swift"
PROGRAMS = ("Package.swift", "Sources", "openapi.yaml", "scripts/parts/build.bash",
            "scripts/parts/embedding")
# The pages are left out, since CI checks them for every commit.
TESTS = (*PROGRAMS, "Tests", ":(exclude)Tests/Campaigns", "scripts/test", "scripts/parts/testing")
SANITIZED = (*TESTS, "scripts/parts/sanitizers")
PACKAGES = (*PROGRAMS, "scripts/packaging", ":(exclude)scripts/packaging/release.py")
CAMPAIGNS = (*PROGRAMS, "Tests/Campaigns", "scripts/packaging/pingd*", "scripts/packaging/debian",
             "docs/guide*", "docs/jobs/sqs.md")


@dataclass(frozen=True)
class Step:
    """A shell command, with the variables of `Release.environment`."""

    name: str
    command: str
    # The paths or patterns of the files on which its result depends.
    inputs: tuple[str, ...] = (".",)


def sanitizer_steps(name: str, kind: str) -> Iterator[Step]:
    """Divides an hour of tests by their folders, so that a mended test outdates only its part."""
    parts: dict[str, list[Path]] = {"Gateway": [], "Gossip": [], "Programs": [], "Rest": []}
    targets = sorted(Path("Tests").glob("*/*Tests"))
    for target in targets:
        parts.get(target.parent.name, parts["Rest"]).append(target)
    for part, own in parts.items():
        pattern = "|".join(target.name for target in own)
        others = (f":(exclude){target}" for target in targets if target not in own)
        yield Step(f"{name}-{part.lower()}",
                   rf"scripts/test --sanitize {kind} --filter '^({pattern})\.'",
                   (*SANITIZED, *others))


RECORD = Step("record", "PINGD_RECORD_RELEASE=1 scripts/test --filter Released", TESTS)
STEPS = [
    Step("packages", "scripts/packaging/trial", PACKAGES),
    Step("service", "scripts/packaging/trial-systemd", PACKAGES),
    Step("library", "scripts/packaging/trial-library", PACKAGES),
    Step("earlier", 'mkdir -p "$work/earlier" && git archive "$earlier_commit" | '
         'tar -x -C "$work/earlier" && cd "$work/earlier" && unset PINGD_SCRATCH && '
         'source "$OLDPWD/scripts/parts/build.bash" && release_build --product pingd && '
         "release_build --product pingctl",
         ("Tests/Released/commits.txt", "scripts/parts/build.bash")),
    Step("upgrade", 'scripts/soak --stack --upgrade-from "$earlier"', CAMPAIGNS),
    Step("certificates", 'scripts/soak --certificates --upgrade-from "$earlier"', CAMPAIGNS),
    Step("listeners", 'scripts/soak --restarts --upgrade-from "$earlier"', CAMPAIGNS),
    Step("batches", 'PINGD_RELEASED="$earlier" scripts/test --filter SendLines', TESTS),
    Step("nghttp2", 'micromamba create --quiet --yes --prefix "$work/nghttp2" '
         '--channel conda-forge libnghttp2 && '
         'scripts/soak --proxies --libraries "$work/nghttp2/lib"', CAMPAIGNS),
    Step("api", "scripts/soak --api", (*CAMPAIGNS, "Tests/Released")),
    Step("stack", "scripts/soak --stack --minutes 30", CAMPAIGNS),
    # The last of two options counts.
    Step("exclusivity", '(export PINGD_SCRATCH="$work/checked" && source scripts/parts/build.bash '
         '&& release_build -Xswiftc -enforce-exclusivity=checked --product pingd) && '
         'scripts/soak --load --minutes 5 --pingd "$work/checked/release/pingd"', CAMPAIGNS),
    Step("controls", "scripts/simulate controls --seeds 200",
         (*PROGRAMS, "Tests/Simulations", "scripts/simulate")),
    Step("swift-test", "swift test", TESTS),
    *sanitizer_steps("threads", "thread"),
    *sanitizer_steps("addresses", "address"),
    # The compiler does not always make the same code, so a difference is told, and no failure.
    Step("twice", 'scripts/packaging/archives --output "$work/twice" --twice || (($? == 3))',
         PACKAGES),
    # These come last, since they contain the pages, and so every commit outdates them.
    Step("archives", 'scripts/packaging/archives --output "$output"'),
    Step("image", 'scripts/packaging/image --output "$output" $bases'),
    Step("containers", 'scripts/soak --containers --image "$output"/pingd-*-image-*.tar'),
]


def refuse(reason: str, code: int = 1) -> NoReturn:
    print(f"release: {reason}", file=sys.stderr)
    sys.exit(code)


def git(*words: str) -> str:
    return subprocess.run(["git", *words], capture_output=True, text=True).stdout.strip()


def first_match(pattern: str, path: str) -> str:
    return re.findall(pattern, Path(path).read_text(), re.MULTILINE)[0]


def releases() -> list[str]:
    """The headings of the changelog, the newest first."""
    return re.findall(r"^## (.*)", Path("CHANGELOG.md").read_text(), re.MULTILINE)


def committed_version() -> str:
    if git("status", "--porcelain") or not git("rev-parse", "HEAD"):
        refuse("there are files that are not committed; commit or stash them")
    version = first_match(r'static let text = "(.*)"', VERSION_FILE)
    if (described := first_match(r"^  version: (.*)", "openapi.yaml")) != version:
        refuse(f"openapi.yaml has the version {described}, but the programs have {version}")
    return version


def require_release(version: str) -> None:
    """Refuses a commit that cannot be tagged."""
    if not re.fullmatch(r"\d+\.\d+\.\d+", version):
        refuse(f"the version is {version}; set that of the release in {VERSION_FILE} and "
               "openapi.yaml, or use --rehearse")
    try:
        datetime.datetime.strptime(releases()[0], f"{version} (%Y-%m-%d)")
    except ValueError:
        refuse(f'CHANGELOG.md begins with "{releases()[0]}"; make that '
               f'"{version} ({datetime.date.today()})"')
    tagged = git("rev-list", "--max-count=1", commit_of(version), "--")
    if tagged and tagged != git("rev-parse", "HEAD"):
        refuse(f"{version} is released already, as {tagged[:8]}; choose the next version")


class Release:
    def __init__(self, has_own_bases: bool) -> None:
        self.version, earlier = committed_version(), releases()[1].split()[0]
        self.output = Path(f".build/release-{self.version}").resolve()
        self.work = Path(f".build/releasing-{self.version}").resolve()
        self.environment = os.environ | {
            "output": str(self.output), "work": str(self.work),
            "earlier_commit": commit_of(earlier),
            "earlier": str(self.work / "earlier/.build-package/release/pingd"),
            "bases": "--own-bases" if has_own_bases else "", "PINGD_REQUIRE_PEERS": "1"}

    def fingerprint(self, step: Step) -> str:
        inputs = step.command + git("ls-files", "--stage", "--", *step.inputs)
        return hashlib.sha256(inputs.encode()).hexdigest()

    def has_passed(self, step: Step) -> bool:
        mark = self.work / f"{step.name}.passed"
        return mark.exists() and mark.read_text() == self.fingerprint(step)

    def run(self, step: Step) -> None:
        if self.has_passed(step):
            print(f"{step.name}: has passed before")
            return
        log, begin = self.work / f"{step.name}.log", time.monotonic()
        inputs = self.fingerprint(step)
        print(f"{step.name}: ", end="", flush=True)
        with log.open("wb") as file:
            status = subprocess.call(["bash", "-o", "pipefail", "-c", step.command], stdout=file,
                                     stderr=file, stdin=subprocess.DEVNULL, env=self.environment)
        lines = log.read_text(errors="replace").splitlines()
        if status != 0:
            print("failed", *lines[-20:], sep="\n  ", flush=True)
            refuse(f"this has failed, and {log} has its output: {step.command}")
        if step is RECORD:
            self.commit_records()
            inputs = self.fingerprint(step)
        if git("status", "--porcelain") or inputs != self.fingerprint(step):
            refuse(f"files have changed during the step {step.name}, so it does not count")
        (self.work / f"{step.name}.passed").write_text(inputs)
        print(f"passed in {(time.monotonic() - begin) / 60:.0f} min", *lines[-1:], sep="\n  ",
              flush=True)

    def commit_records(self) -> None:
        for former in Path("Tests/Released").glob("openapi-*.yaml"):
            former.unlink()
        shutil.copy("openapi.yaml", f"Tests/Released/openapi-{self.version}.yaml")
        # The records no longer have the broken promises, so these lines could only hide new breaks.
        breaks = Path("Tests/Released/breaks.txt")
        breaks.write_text("".join(re.findall(r"^#.*\n", breaks.read_text(), re.MULTILINE)))
        if git("status", "--porcelain", "Tests/Released"):
            subprocess.run(["git", "add", "Tests/Released"], check=True)
            subprocess.run(["git", "commit", "--quiet", "--message",
                            f"Record what {self.version} promises\n\n"
                            "From now on, the tests hold every later version to it."], check=True)

    def finish(self) -> None:
        files = sorted(path.name for path in self.output.iterdir() if path.name != "SHA256SUMS")
        sums = subprocess.check_output(["sha256sum", "--", *files], cwd=self.output)
        (self.output / "SHA256SUMS").write_bytes(sums)
        print(f"\n{self.output} has", *files, "SHA256SUMS", sep="\n  ")
        print(f"\nTag the release:\n  git tag --annotate --message 'pingd {self.version}' "
              f"v{self.version} {git('rev-parse', '--short', 'HEAD')}")


class Parser(argparse.ArgumentParser):
    def error(self, message: str) -> NoReturn:
        refuse(f"{message} (try --help)", 64)


def main() -> None:
    steps = [RECORD, *STEPS]
    names = textwrap.fill("The steps: " + ", ".join(step.name for step in steps) + ".", 100,
                          break_on_hyphens=False)
    parser = Parser(prog="scripts/release", description=f"{__doc__}\n{names}", allow_abbrev=False,
                    formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--own-bases", action="store_true",
                        help="make the image's bases here, instead of pulling them")
    parser.add_argument("--rehearse", action="store_true",
                        help="run the steps also on a version with -dev, and make no release")
    parser.add_argument("--list", action="store_true",
                        help="only check the commit, and say which steps have passed")
    parser.add_argument("--only", action="append", metavar="STEP",
                        choices=[step.name for step in steps],
                        help="run only this step, and make no release; repeatable")
    options = parser.parse_args()
    release = Release(options.own_bases)
    if not options.rehearse:
        require_release(release.version)
    elif RECORD.name in (options.only or []):
        refuse("a rehearsal records nothing; leave out --only record", 64)
    else:
        steps.remove(RECORD)
    if options.list:
        for step in steps:
            print(f"{step.name:20}{'passed' if release.has_passed(step) else 'to do'}")
        return
    if os.geteuid() != 0:
        refuse("only root can try the packages; use sudo", 77)
    if subprocess.call(["scripts/setup", "--test", "--bench", "--packaging"]) != 0:
        refuse("the packages that the steps need cannot be installed")
    release.work.mkdir(parents=True, exist_ok=True)
    if not release.output.exists():
        for name in "archives", "image":
            (release.work / f"{name}.passed").unlink(missing_ok=True)
    for step in steps:
        if not options.only or step.name in options.only:
            release.run(step)
    if not options.only and not options.rehearse:
        release.finish()


if __name__ == "__main__":
    main()
