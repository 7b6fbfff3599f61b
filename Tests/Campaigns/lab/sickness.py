# SPDX-License-Identifier: Apache-2.0
"""Disks that hang, fill up or are slow, and clocks that step.

    sickness.py COMMAND...

runs a command whose disks may hang. That needs root, and the command must have a mount namespace of
its own. No signal ends a process that waits for a frozen file system. So a guard does all freezing,
outside the command's session and namespaces, and thaws however the command ends.
"""

import contextlib
import errno
import fcntl
import os
import signal
import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

FIFREEZE, FITHAW = 0xC0045877, 0xC0045878
# The variable with the descriptor of the guard's socket.
GUARD = "SICKNESS_GUARD"
# The guard thaws a disk after this time, also if the command is stuck.
FREEZE_SECONDS = 300
REFILL_SECONDS = 1
IMAGE_ENDING, DISK_BYTES, BLOCK_BYTES = ".sick-disk", 512 << 20, 4096


def require_image(directory: int) -> None:
    """Refuses other file systems: a directory on which no image is mounted is the machine's."""
    device = os.fstat(directory).st_dev
    image = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/loop/backing_file")
    if not image.exists() or not image.read_text().endswith(f"{IMAGE_ENDING}\n"):
        raise OSError(errno.EPERM, "the directory is not on an image of sickness.py")


class Disk:
    """An ext4 file system in an image, mounted at `path` until it is closed."""

    def __init__(self, image: Path, path: Path) -> None:
        self.image, self.path = image.with_suffix(IMAGE_ENDING), path
        with open(self.image, "xb") as file:
            file.truncate(DISK_BYTES)
        path.mkdir(parents=True)
        subprocess.run(["mkfs.ext4", "-q", "-m", "0", self.image], check=True)
        # With times of access, reading the journal would wait for a frozen disk too.
        subprocess.run(["mount", "-o", "loop,noatime", self.image, path], check=True)
        path.chmod(0o700)
        self.directory = os.open(path, os.O_RDONLY | os.O_DIRECTORY)
        require_image(self.directory)

    @contextlib.contextmanager
    def hanging(self) -> Iterator[None]:
        """Every write waits until the block ends."""
        ours, theirs = socket.socketpair()
        guard = socket.fromfd(int(os.environ[GUARD]), socket.AF_UNIX, socket.SOCK_SEQPACKET)
        with ours:
            with guard, theirs:
                socket.send_fds(guard, [b"freeze"], [self.directory, theirs.fileno()])
            if not ours.recv(1):
                raise OSError(f"the guard has not frozen {self.path}")
            try:
                yield
            finally:
                ours.shutdown(socket.SHUT_WR)
                ours.recv(1)

    @contextlib.contextmanager
    def full(self) -> Iterator[None]:
        """Another program's file has every free block until the block ends.

        It also takes those that a node frees by emptying its log, which could go on with them.
        """
        file = os.open(".", os.O_WRONLY | os.O_TMPFILE, dir_fd=self.directory)
        is_over = threading.Event()

        def fill() -> None:
            step = DISK_BYTES
            while step >= BLOCK_BYTES:
                try:
                    os.posix_fallocate(file, os.fstat(file).st_size, step)
                except OSError as error:
                    if error.errno != errno.ENOSPC:
                        raise
                    step //= 2

        def refill() -> None:
            while not is_over.wait(REFILL_SECONDS):
                fill()

        with contextlib.ExitStack() as stack:
            stack.callback(os.close, file)
            fill()
            filler = threading.Thread(target=refill)
            filler.start()
            stack.callback(filler.join)
            stack.callback(is_over.set)
            yield

    def close(self) -> None:
        os.close(self.directory)
        subprocess.run(["umount", "--lazy", self.path], check=True)
        self.image.unlink()


@contextlib.contextmanager
def small_volume(path: Path, size: int) -> Iterator[None]:
    """Mounts a tmpfs of `size` bytes. That needs a mount namespace, but no loop device."""
    path.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", path],
                   check=True)
    try:
        yield
    finally:
        subprocess.run(["umount", "--lazy", path], check=True)


class Preload:
    """Controls sickness.c in the processes that have its `environment`."""

    def __init__(self, folder: Path, name: str) -> None:
        self.library, self.file = folder / "sickness.so", folder / f"{name}.symptoms"
        if not self.library.exists():
            subprocess.run(["gcc", "-O2", "-Wall", "-Wextra", "-Werror", "-shared", "-fPIC", "-o",
                            self.library, Path(__file__).with_suffix(".c")], check=True)
        self.file.write_bytes(bytes(16))

    def environment(self, folder: Path) -> dict[str, str]:
        """`folder` is the path under which the process sees this object's folder."""
        return {"LD_PRELOAD": str(folder / self.library.name),
                "SICKNESS_FILE": str(folder / self.file.name)}

    def stepped_clock(self, seconds: int) -> contextlib.AbstractContextManager[None]:
        return self.symptom(0, seconds)

    def slow_disk(self, seconds: float) -> contextlib.AbstractContextManager[None]:
        """Each fsync takes so much longer."""
        return self.symptom(8, int(seconds * 1000))

    @contextlib.contextmanager
    def symptom(self, offset: int, value: int) -> Iterator[None]:
        with open(self.file, "r+b", buffering=0) as file:
            os.pwrite(file.fileno(), struct.pack("q", value), offset)
            try:
                yield
            finally:
                os.pwrite(file.fileno(), bytes(8), offset)


def freeze(directory: int, requester: socket.socket) -> None:
    """Keeps a file system frozen until the requester closes its socket, or ends."""
    with requester, contextlib.ExitStack() as afterwards:
        afterwards.callback(os.close, directory)
        require_image(directory)
        fcntl.ioctl(directory, FIFREEZE)
        afterwards.callback(fcntl.ioctl, directory, FITHAW)
        requester.settimeout(FREEZE_SECONDS)
        with contextlib.suppress(OSError):
            requester.send(b"f")
            requester.recv(1)


def guard(requests: socket.socket) -> None:
    os.setsid()
    for number in signal.SIGTERM, signal.SIGINT, signal.SIGHUP:
        signal.signal(number, signal.SIG_IGN)
    while descriptors := socket.recv_fds(requests, 16, 2)[1]:
        threading.Thread(target=freeze,
                         args=(descriptors[0], socket.socket(fileno=descriptors[1]))).start()


def main() -> None:
    ours, theirs = socket.socketpair(type=socket.SOCK_SEQPACKET)
    if (child := os.fork()) == 0:
        ours.close()
        # As an orphan, the guard is spared by a program that kills the command's descendants.
        if os.fork() == 0:
            guard(theirs)
        return
    os.waitpid(child, 0)
    ours.set_inheritable(True)
    os.execvpe(sys.argv[1], sys.argv[1:], os.environ | {GUARD: str(ours.fileno())})


if __name__ == "__main__":
    main()
