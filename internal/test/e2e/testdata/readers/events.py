"""New records make IN_MODIFY on an open view and on its directory, and nothing else happens."""
import ctypes
import os
import signal
import struct
import subprocess
import time
from pathlib import Path

from common import IN, KIND, children, create, create_large, status, stop, until, write

IN_MODIFY, IN_ALL_EVENTS = 0x2, 0xfff
IN_READS = 0x1 | 0x10 | 0x20  # IN_ACCESS, IN_CLOSE_NOWRITE and IN_OPEN
libc = ctypes.CDLL(None, use_errno=True)


class Watch:
    def __init__(self, path: str) -> None:
        self.path, self.fd = path, libc.inotify_init1(os.O_NONBLOCK)
        assert libc.inotify_add_watch(self.fd, path.encode(), IN_ALL_EVENTS & ~IN_READS) >= 0, path

    def names(self) -> set[str]:
        """Returns the names in the new events."""
        names = set()
        try:
            events = os.read(self.fd, 1 << 20)
        except BlockingIOError:
            events = b""
        while events:
            _, mask, _, size = struct.unpack_from("iIII", events)
            name = events[16:16 + size].rstrip(b"\0").decode()
            assert mask == IN_MODIFY or name == "write", (self.path, name, mask)
            names.add(name)
            events = events[16 + size:]
        return names - {"write"}

    def expect(self, name: str = "") -> None:
        until(lambda: name in self.names(), lambda: (self.path, name))


def check_view(topic: str, path: str) -> None:
    before = Watch(path)
    file = os.open(path, os.O_RDONLY)
    watches = {before: "", Watch(path): "", Watch(os.path.dirname(path)): os.path.basename(path)}
    for _ in range(2):
        write(topic, b"new\n")
        for watch, name in watches.items():
            watch.expect(name)
    os.close(file)


def check_quiet() -> None:
    """Only new records make events, and only in open views that they can belong to."""
    create("quiet")
    write("quiet", b"a\nb\n")
    quiet = [Watch("mnt/quiet-0"), Watch("mnt/quiet-0/offset"), Watch("mnt"), Watch("mnt/t-0")]
    with open("mnt/quiet-0/offset/0..2"), open("mnt/t-0/values"), open("mnt/quiet-0/time/-1h.."):
        loud = Watch("mnt/quiet-0/time")
        for _ in range(2):
            write("quiet", b"c\n")
            loud.expect("-1h..")
    for watch in quiet:
        assert not watch.names(), watch.path


def check_unchanged() -> None:
    cached = ["stat", "--cached=always", "--dereference", "--format", "%i %s %y %z %a", "/dev/stdin"]
    with open("mnt/t-0/values") as file:
        watch, before = Watch(f"/proc/self/fd/{file.fileno()}"), subprocess.check_output(cached, stdin=file)
        write("t", b"new\n")
        watch.expect()
        assert subprocess.check_output(cached, stdin=file) == before
        assert not os.readlink(f"/proc/self/fd/{file.fileno()}").endswith("(deleted)")
        assert subprocess.run(["touch", "-c", "-m", "mnt/t-0/values"], stderr=subprocess.DEVNULL).returncode != 0
    assert not os.path.exists("mnt/.aliases")


def check_coalesced() -> None:
    """The last record gets an event, after which a read finds it."""
    watch, text = Watch("mnt/t-0"), b""
    with open("mnt/t-0/values", "rb", buffering=0) as file:
        for i in range(500):
            write("t", b"%d\n" % i)
        while not text.endswith(b"\n499\n"):
            watch.expect("values")
            text += file.read()


def check_first_end() -> None:
    """The first read ends where the log did at the open, so another event follows for the records after that."""
    watch = Watch("mnt/t-0")
    with open("mnt/t-0/values", "rb", buffering=0) as file:
        write("t", b"after the open\n")
        text = b""
        while not text.endswith(b"after the open\n"):
            watch.expect("values")
            text += file.read()


def check_sizes() -> None:
    """An event doesn't make the kernel miss the size that lseek(2) asks for."""
    with open("mnt/t-0/values", "rb", buffering=0) as file, open(f"{IN}/t-0/write", "ab", buffering=0) as writer:
        size, deadline = file.seek(0, os.SEEK_END), time.monotonic() + 3
        while time.monotonic() < deadline:
            size += writer.write(b"x\n")
            assert file.seek(0, os.SEEK_END) == size


def check_forgotten_directory() -> None:
    """A watch on a file outlasts the kernel's cache of names."""
    create("forgotten")
    watch = Watch("mnt/forgotten-0/values")
    subprocess.run(["mount", "--internal-only", "-o", "remount", "mnt"], check=True)
    with open("mnt/forgotten-0/values"):
        write("forgotten", b"new\n")
        watch.expect()


def check_new_topic() -> None:
    """A group's directory stays the same when its topic is created again."""
    create("again")
    with open("mnt/groups/g/again-0/unread"):
        os.rmdir("mnt/topics/again")
        create("again")
        check_view("again", "mnt/groups/g/again-0/unread")


def check_stopped_cluster() -> None:
    """The child never waits for the cluster, so it can't keep the mount busy."""
    with open("mnt/groups/g/t-0/unread"):
        watch = Watch("mnt/groups/g/t-0")
        write("t", b"new\n")
        watch.expect("unread")
        (child,) = children()
        stop(child)
        write("t", b"new\n")
        status("mnt/t-0")  # now klogfs knows the new end
        time.sleep(1.1)  # the kernel's names expire
        stop(os.environ["SERVER"])
        os.kill(int(child), signal.SIGCONT)
        watch.expect("unread")
        os.kill(int(os.environ["SERVER"]), signal.SIGCONT)


def check_child_again() -> None:
    (child,) = children()
    stop(child)  # its last call may still close files
    assert "/dev/fuse" not in [os.readlink(fd) for fd in Path(f"/proc/{child}/fd").glob("*")]
    os.kill(int(child), signal.SIGKILL)
    check_view("t", "mnt/t-0/values")
    assert children() not in ([], [child])


create("t")
write("t", b"a\n")
Path("mnt/t-0/values").read_bytes()
assert status()["inotify"] and not children()
Path(f"{IN}/groups/g/t-0/offset").write_text("0\n")
until(lambda: os.path.exists("mnt/groups/g/t-0/offset"))

for name in "t-0/values", "t-0/records.jsonl", "t-0/offset/1..", "t-0/offset/0..1000", "t-0/time/-1h..", "groups/g/t-0/unread":
    check_view("t", "mnt/" + name)

create_large("large")
check_view("large", "mnt/large-0/records.tsv")
if KIND != "store":  # a store measures by itself
    assert not status("mnt/large-0")["exactSizes"]["records.tsv"], "an event has measured"

check_quiet()
check_coalesced()
check_first_end()
check_sizes()
check_child_again()
if KIND == "cluster":
    check_forgotten_directory()
    check_stopped_cluster()
if KIND != "disk":
    check_new_topic()
if KIND != "cluster":  # there, a file that was only opened has no size, and no lookup finds its node
    check_unchanged()
Path("child").write_text(children()[0])
