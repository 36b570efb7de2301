"""tail -f neither ends nor starts over while the cluster or the child doesn't answer, or after a lazy unmount."""
import mmap
import os
import signal
import subprocess
import time
from pathlib import Path

from common import KIND, Output, children, create, start, stop, tools, until, write

Tail = tuple["subprocess.Popen[bytes]", Output]


def follow(views: list[str], want: bytes) -> list[Tail]:
    tails = []
    for tail in tools("tail"):
        for view in views:
            for flag in "-f", "-F":
                process = start(tail, "-n", "5", flag, view, stdout=subprocess.PIPE)
                assert process.stdout
                tails.append((process, Output(process.stdout.fileno())))
    expect(tails, want)
    return tails


def expect(tails: list[Tail], want: bytes) -> None:
    for process, output in tails:
        output.expect(want, process.args)
        assert process.poll() is None, process.args


def end(tails: list[Tail]) -> None:
    for process, _ in tails:
        process.kill()
        process.wait()


def kept_sizes() -> int:
    return Path("log").read_text().count("an open view keeps its size")


def check_outage() -> None:
    create("away")
    write("away", b"1\n")
    views = ["mnt/away-0/values", "mnt/topics/away/values"]
    tails = follow(views, b"1\n")
    ahead = [os.open(view, os.O_RDONLY) for view in views]
    for fd in ahead:
        assert os.fstat(fd).st_size == 2 and os.read(fd, 100) == b"1\n" and os.read(fd, 100) == b""
    write("away", b"2\n")
    expect(tails, b"1\n2\n")
    for fd in ahead:
        assert os.read(fd, 100) == b"2\n"
    stop(os.environ["SERVER"])
    time.sleep(0.2)
    for fd in ahead:
        assert os.fstat(fd).st_size == 4  # no less than it has read
        assert os.read(fd, 100) == b""
        os.close(fd)
    assert subprocess.run(["wc", "-c", views[0]], capture_output=True).returncode != 0  # others still get the error
    assert kept_sizes() > 0
    os.kill(int(os.environ["SERVER"]), signal.SIGCONT)
    until(lambda: subprocess.run(["cat", views[0]], capture_output=True).returncode == 0)
    write("away", b"3\n")
    expect(tails, b"1\n2\n3\n")
    end(tails)


def check_stopped_child() -> None:
    create("mapped")
    write("mapped", b"1\n")
    view = "mnt/mapped-0/values"
    tails = follow([view], b"1\n")
    with open(view, "rb", buffering=0) as file, mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as text:
        write("mapped", b"2\n")
        expect(tails, b"1\n2\n")
        assert os.fstat(file.fileno()).st_size == 4 and text[:] == b"1\n"
        (child,) = children()
        stop(child)
        write("mapped", b"3\n")
        assert os.fstat(file.fileno()).st_size == 4
        until(lambda: file.read(100).endswith(b"3\n"))
        assert os.fstat(file.fileno()).st_size == 6  # no less than it has read
        assert os.lseek(file.fileno(), 0, os.SEEK_END) == 4  # the kernel's pages still end there
        assert subprocess.check_output(["stat", "-c", "%s", view]) == b"6\n"
        os.kill(int(child), signal.SIGCONT)
    write("mapped", b"4\n")
    expect(tails, b"1\n2\n3\n4\n")
    end(tails)


def check_lazy_unmount() -> None:
    create("lazy")
    write("lazy", b"1\n")
    with open(f"{os.environ['IN']}/lazy-0/write", "ab", buffering=0) as writer:
        views = [os.open(f"mnt/{name}", os.O_RDONLY) for name in ("lazy-0/values", "lazy-0/records.tsv", "topics/lazy/values")]
        for fd in views[::2]:
            with mmap.mmap(fd, 0, prot=mmap.PROT_READ) as text:
                assert text[:] == b"1\n"
        subprocess.run(["umount", "-l", "mnt"], check=True)
        time.sleep(0.1)  # the child of a read-only mount keeps it for a moment
        writer.write(b"2\n")
        assert all(os.fstat(fd).st_size >= 2 for fd in views)
        until(lambda: os.fstat(views[1]).st_size == 10)
        for fd in views[::2]:
            until(lambda: os.pread(fd, 100, 2) == b"2\n")
            assert os.fstat(fd).st_size == 4


if KIND == "cluster":
    check_outage()
check_stopped_child()
check_lazy_unmount()
