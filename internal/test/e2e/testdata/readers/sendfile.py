"""sendfile(2) of a growing view delivers its text, or fails."""
import errno
import mmap
import os
import re
import signal
import sys
import time
from pathlib import Path
from typing import BinaryIO

from common import IN, children, create, start, stop, write

SENDFILE_USES_PAGES = [int(number) for number in re.findall(r"\d+", os.uname().release)[:2]] >= [6, 18]


def send_end(file: int) -> BinaryIO:
    """Returns a pipe that holds the last page of a file."""
    read, written = os.pipe()
    os.sendfile(written, file, os.fstat(file).st_size - 50, 30000)
    os.close(written)
    return open(read, "rb")


def is_refused(file: int) -> bool:
    try:
        send_end(file).close()
    except OSError as error:
        assert error.errno == errno.EINVAL
        return True
    return False


def check_zeros() -> None:
    """While other programs ask for the growing size, sendfile(2) delivers no zeros, and none appear later in its pipe."""
    stat = "import os\nwhile True: os.stat('mnt/t-0/values')"
    interrupt = "import time\nwhile True: time.sleep(0.00005)"  # it holds up the others in the kernel
    loops = [stat, stat, interrupt, f"while True: open('{IN}/t-0/write', 'a').write('x' * 99 + '\\n')"]
    others = [start(sys.executable, "-c", loop) for loop in loops]
    deadline = time.monotonic() + 4
    while time.monotonic() < deadline:
        with open("mnt/t-0/values", "rb") as file:
            pipes = [send_end(file.fileno()) for _ in range(10)]
        for pipe in pipes:
            with pipe:
                assert b"\0" not in pipe.read()
    for other in others:
        other.kill()
        other.wait()


def check_stopped_child() -> None:
    """While the child can't guard a new size, sendfile(2) fails, and read(2) works."""
    create("unguarded")
    write("unguarded", b"a" * 99 + b"\n")
    with open("mnt/unguarded-0/values", "rb", buffering=0) as file:
        os.fstat(file.fileno())  # in a cluster, that is the first size
        write("unguarded", b"a\n")
        os.fstat(file.fileno())
        (child,) = children()
        stop(child)
        write("unguarded", b"b\n")
        try:
            assert is_refused(file.fileno()) == SENDFILE_USES_PAGES
            write("unguarded", b"b\n")
            assert os.fstat(file.fileno()).st_size == 106  # the refusal has cached no page
        finally:
            os.kill(int(child), signal.SIGCONT)
        assert file.read().endswith(b"a\nb\nb\n")
        write("unguarded", b"c\n")
        with send_end(file.fileno()) as pipe:
            assert pipe.read().endswith(b"a\nb\nb\nc\n")


def check_cached_pages() -> None:
    """While the child can't drop a page with the old end, the size doesn't rise."""
    create("cached")
    write("cached", b"a\n")
    with open("mnt/cached-0/values", "rb", buffering=0) as file:
        with mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as mapped:
            assert mapped[:] == b"a\n"
        (child,) = children()
        stop(child)
        write("cached", b"b\n")
        try:
            assert os.fstat(file.fileno()).st_size == 2
        finally:
            os.kill(int(child), signal.SIGKILL)
        assert "can't drop its cached pages" in Path("log").read_text()
        assert os.fstat(file.fileno()).st_size == 4  # with a new child


if sys.argv[1] == "zeros":
    create("t")
    write("t", b"a" * 99 + b"\n")
    check_zeros()
else:
    check_stopped_child()
    check_cached_pages()
