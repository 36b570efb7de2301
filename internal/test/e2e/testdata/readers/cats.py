"""Each cat waits in follow, and reads a file to its end as GNU's does."""
import os
import pty
import subprocess
import tty
from pathlib import Path

from common import IN, Output, create, has_open, start, tools, until, write


def outputs() -> dict[str, tuple[int, int]]:
    """Returns the ends for reading and writing of each kind of output."""
    Path("out").unlink(missing_ok=True)
    file = os.open("out", os.O_WRONLY | os.O_CREAT)
    terminal = pty.openpty()
    tty.setraw(terminal[1])
    return {"pipe": os.pipe(), "file": (os.open("out", os.O_RDONLY), file), "terminal": terminal}


def check_follow() -> None:
    waiting = {}
    for cat in tools("cat"):
        for kind, (read, written) in outputs().items():
            process = start(cat, "mnt/t-0/follow", stdout=written, stderr=subprocess.STDOUT)
            until(lambda: has_open(process, "t-0/follow"), lambda: (cat, kind))
            waiting[cat, kind] = Output(read)
        read, written = os.pipe()
        with open("mnt/t-0/follow", "rb") as file:
            start(cat, stdin=file, stdout=written)
        waiting[cat, "standard input"] = Output(read)
    want = b""
    for line in b"a\n", b"b\n", b"c\n":
        want += line
        write("t", line)
        for who, output in waiting.items():
            output.expect(want, who)


create("t")
check_follow()

# A file that was opened earlier ends at the size that cat gets, or else where it ended then.
for command in tools("cat"):
    with open("mnt/t-0/values", "rb") as early:
        before = Path(f"{IN}/t-0/values").read_bytes()
        write("t", b"later\n")
        assert subprocess.check_output([command], stdin=early) in (before, before + b"later\n"), command
