"""The first two races of fs/internal/kernel/growing_size.go put no zeros into sendfile(2)."""
import ctypes
import mmap
import os
import sys
import threading
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from typing import BinaryIO

from common import create, write

LINE = b"123456789abcdef\n"
# By default, a process can have only 65,530 mappings, so copies of it have more.
MAPPINGS, COPIES = 30_000, 7

libc = ctypes.CDLL(None, use_errno=True)
libc.mmap.argtypes = [ctypes.c_void_p, ctypes.c_size_t, ctypes.c_int, ctypes.c_int, ctypes.c_int, ctypes.c_long]
libc.mmap.restype = ctypes.c_ssize_t


@contextmanager
def slow_resizing(file: int) -> Iterator[None]:
    """Keeps the kernel busy for milliseconds after it has set a new size: truncate_pagecache visits each mapping past the end."""
    for _ in range(MAPPINGS):
        assert libc.mmap(None, mmap.PAGESIZE, mmap.PROT_READ, mmap.MAP_PRIVATE, file, 1 << 30) != -1, ctypes.get_errno()
    read, written = os.pipe()
    for _ in range(COPIES):
        if os.fork() == 0:
            os.close(written)
            os.read(read, 1)
            os._exit(0)
    try:
        yield
    finally:
        os.close(written)
        for _ in range(COPIES):
            os.wait()


def send_from(file: int, position: int) -> BinaryIO:
    """Returns a pipe with the text from a position on, as soon as the kernel's size is past that position."""
    read, written = os.pipe()
    deadline = time.monotonic() + 60
    while os.sendfile(written, file, position, len(LINE)) == 0:
        assert time.monotonic() < deadline, position
        time.sleep(0.0001)
    os.close(written)
    return open(read, "rb")


def stat_until(file: int, sent: threading.Event) -> None:
    """Repeats stat(2), so that the third race can't make this test fail."""
    while not sent.is_set():
        os.fstat(file)


def check_growth(file: int, lines: int) -> None:
    """Adds lines, each with a stat(2) in the background, and sends each one while the kernel may still work on those calls."""
    size = os.fstat(file).st_size
    send_from(file, size - 1).close()  # it caches the last page
    pipes = []
    with ThreadPoolExecutor(lines, initializer=os.nice, initargs=(10,)) as threads:  # so the others can overtake them
        for _ in range(lines):
            write("t", LINE)
            sent = threading.Event()
            threads.submit(stat_until, file, sent)
            try:
                pipes.append(send_from(file, size))
            finally:
                sent.set()
            size += len(LINE)
    for pipe in pipes:
        with pipe:
            text = pipe.read()
            assert text == LINE, text


create("t")
write("t", LINE)
with open("mnt/t-0/values", "rb", buffering=0) as view:
    os.fstat(view.fileno())  # in a cluster, that is the first size
    with slow_resizing(view.fileno()):
        for race in sys.argv[1:]:
            end = time.monotonic() + 3
            while time.monotonic() < end:
                check_growth(view.fileno(), {"stale-page": 1, "late-zeroing": 2}[race])
