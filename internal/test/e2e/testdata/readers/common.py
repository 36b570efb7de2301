"""What the programs in this directory share."""
import atexit
import json
import os
import shutil
import signal
import subprocess
import time
from collections.abc import Callable
from pathlib import Path
from typing import Any

IN, KIND = os.environ["IN"], os.environ["KIND"]


def tools(name: str) -> list[str]:
    """Returns the system's command, and those in $TOOLS."""
    others = [f"{directory}/{name}" for directory in os.environ["TOOLS"].split(":") if directory]
    return [str(shutil.which(name))] + others


def until(check: Callable[[], object], problem: Callable[[], object] = str) -> None:
    deadline = time.monotonic() + 60
    while not check():
        assert time.monotonic() < deadline, problem()
        time.sleep(0.01)


def stop(pid: str) -> None:
    """Stops a process. Its threads can still answer requests when kill(2) has returned."""
    os.kill(int(pid), signal.SIGSTOP)
    until(lambda: all(is_stopped(thread) for thread in Path(f"/proc/{pid}/task").iterdir()))


def is_stopped(thread: Path) -> bool:
    try:
        return "State:\tT" in (thread / "status").read_text()
    except (FileNotFoundError, ProcessLookupError):  # it has ended
        return True


def create(topic: str) -> None:
    os.mkdir(f"{IN}/topics/{topic}")
    until(lambda: os.path.exists(f"mnt/{topic}-0"))


def write(topic: str, text: bytes, name: str = "write") -> None:
    with open(f"{IN}/{topic}-0/{name}", "ab") as file:
        file.write(text)


def create_large(topic: str) -> None:
    """Creates a topic whose records.tsv gets an estimated size, if that is looked up soon."""
    create(topic)
    write(topic, (b"x" * 999 + b"\n") * (4_000 if KIND == "cluster" else 70_000))


def status(path: str = "mnt") -> Any:
    return json.loads(Path(path, "status.json").read_text())


def start(*command: str, **options: Any) -> "subprocess.Popen[bytes]":
    """Starts a program, which ends with this one."""
    process = subprocess.Popen(command, **options)
    atexit.register(process.wait)
    atexit.register(process.kill)
    return process


def has_open(process: "subprocess.Popen[bytes]", name: str) -> bool:
    directory = f"/proc/{process.pid}/fd"
    try:
        return any(name in os.readlink(f"{directory}/{fd}") for fd in os.listdir(directory))
    except FileNotFoundError:  # it opens and closes libraries first
        return False


class Output:
    """What a program has written to a pipe, a terminal or a file."""

    def __init__(self, fd: int) -> None:
        os.set_blocking(fd, False)
        self.fd, self.text = fd, b""

    def read(self) -> bytes:
        try:
            self.text += os.read(self.fd, 1 << 20)
        except BlockingIOError:
            pass
        return self.text

    def expect(self, want: bytes, who: object) -> None:
        until(lambda: len(self.read()) >= len(want), lambda: (who, self.text[-300:]))
        assert self.text == want, (who, self.text[:300], want[:300])


def children() -> list[str]:
    return [pid for task in Path(f"/proc/{status()['pid']}/task").iterdir() for pid in (task / "children").read_text().split()]
