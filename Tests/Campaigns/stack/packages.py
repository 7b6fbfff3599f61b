# SPDX-License-Identifier: Apache-2.0
"""The programs and units that apt.bash installs: the present ones, and those of a release."""

import re
import shutil
import subprocess
import sys
from pathlib import Path

from lab import REPOSITORY
from lab.releases import commit_of

UNIT = "scripts/packaging/pingd.service"


def library_folders(programs: list[Path]) -> set[Path]:
    """Where debug builds find Swift's runtime, if that is outside /usr."""
    paths = re.findall(r"=> (/\S+)", subprocess.check_output(["ldd", *programs], text=True))
    return {Path(path).parent for path in paths if not Path(path).resolve().is_relative_to("/usr")}


def release_of(program: Path) -> str:
    release = subprocess.check_output([program, "--version"], text=True).strip().split("-")[0]
    if [int(part) for part in release.split(".")] < [0, 9]:
        sys.exit(f"soak: {program} is {release}, but must be 0.9.0 or later")
    return release


class Packages:
    """Fills the folder that the hosts see as /srv. `old` is a release's pingd, beside pingctl."""

    def __init__(self, folder: Path, programs: Path, old: Path | None) -> None:
        self.folder = folder / "srv/programs"
        self.release = release_of(old) if old else None
        shutil.copytree(REPOSITORY / "scripts/packaging", folder / "srv/packaging")
        self.folder.mkdir()
        sources = {"pingctl-new": programs / "pingctl", "pingd-new": programs / "pingd"}
        shutil.copy(REPOSITORY / UNIT, self.folder / "pingd-new.service")
        if old and self.release:
            sources |= {"pingd-old": old, "pingctl-old": old.with_name("pingctl")}
            (self.folder / "pingd-old.service").write_bytes(subprocess.check_output(
                ["git", "show", f"{commit_of(self.release)}:{UNIT}"], cwd=REPOSITORY))
        for name, source in sources.items():
            shutil.copy(source, self.folder / name)
        self.libraries = library_folders(list(sources.values()))
        self.offer("pingd-old" if old else "pingd-new")

    def offer(self, program: str) -> None:
        """Chooses the pingd, with its pingctl, that the packages install from now on."""
        for name in "pingd", "pingctl":
            (self.folder / name).unlink(missing_ok=True)
            (self.folder / name).symlink_to(program.replace("pingd", name))
