"""Each cat waits in follow, and commits for a group as GNU's does."""
import os
import pty
import subprocess
import tty
from pathlib import Path

from common import IN, KIND, Output, create, has_open, start, status, tools, until, write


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


def offset(group: str) -> int | None:
    path = Path(f"mnt/groups/{group}/t-0/offset")
    return int(path.read_text()) if path.exists() else None


def check_groups(number: int, cat: str) -> None:
    for kind, (read, written) in outputs().items():
        group = f"{kind}{number}"
        subprocess.run([cat, f"mnt/groups/{group}/t-0/values"], stdout=written, check=True)
        Output(read).expect(b"a\nb\nc\n", (cat, kind))
        assert offset(group) == 3, (cat, kind)

    rest = subprocess.check_output(["bash", "-c", f"{{ read -r -n 2 line; {cat}; }} < mnt/groups/rest{number}/t-0/values"])
    assert rest == b"b\nc\n" and offset(f"rest{number}") == 3, cat

    # Text that can't be delivered isn't committed.
    read, closed = os.pipe()
    os.close(read)
    for written in closed, os.open("/dev/full", os.O_WRONLY):
        subprocess.run([cat, f"mnt/groups/lost{number}/t-0/values"], stdout=written, stderr=subprocess.DEVNULL)
        assert offset(f"lost{number}") is None, cat


def check_empty_view() -> None:
    """If only the marker of a transaction is left to read, a cat commits past it."""
    broker = status()["listen"]["address"]
    subprocess.run(["kcat", "-b", broker, "-P", "-t", "t", "-X", "transactional.id=cats"], input=b"d\n", check=True)
    until(lambda: status("mnt/t-0")["logEndOffset"] == 5)
    for number, cat in enumerate(tools("cat")):
        Path(f"mnt/groups/marker{number}/t-0/offset").write_text("4\n")
        assert subprocess.check_output([cat, f"mnt/groups/marker{number}/t-0/values"]) == b""
        assert offset(f"marker{number}") == 5, cat


create("t")
check_follow()
if KIND != "disk":
    for i, command in enumerate(tools("cat")):
        check_groups(i, command)
if KIND == "store":
    check_empty_view()

# A file that was opened earlier is read to its end, too.
for command in tools("cat"):
    with open("mnt/t-0/values", "rb") as early:
        write("t", b"later\n")
        assert subprocess.check_output([command], stdin=early) == Path(f"{IN}/t-0/values").read_bytes(), command
