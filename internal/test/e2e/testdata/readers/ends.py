"""A reader of a view gets one end of file where the view ended when it was opened, and never before a size that it was told."""
import os
import select
import subprocess
from pathlib import Path

from common import IN, KIND, create, create_large, start, status, until, write


def read_all(fd: int, size: int = 1 << 20) -> bytes:
    return b"".join(iter(lambda: os.read(fd, size), b""))


def append(topic: str, line: bytes) -> None:
    """Returns when the mount knows the line, as it would if somebody else were reading."""
    write(topic, line)
    until(lambda: subprocess.check_output(["tail", "-n", "1", f"mnt/{topic}-0/offset/latest"]) == line.rstrip())
    subprocess.check_output(["stat", f"mnt/{topic}-0/values"])


def check_one_end(topic: str, view: str) -> None:
    with open(view, "rb") as file:
        text = file.read()
    fd = os.open(view, os.O_RDONLY)
    append(topic, b"after the open\n")
    assert read_all(fd) == text, view
    os.lseek(fd, 0, os.SEEK_SET)
    assert read_all(fd, 100_000) == text, f"{view}: a second pass has the same end"
    assert b"after the open" in read_all(fd), view
    append(topic, b"later\n")
    until(lambda: b"later" in os.read(fd, 1000))
    os.close(fd)


def check_told(view: str) -> None:
    for by_name in False, True:
        fd = os.open(view, os.O_RDONLY)
        append("small", b"before the size\n")
        size = os.stat(view if by_name else fd).st_size
        append("small", b"after the size\n")
        assert len(read_all(fd)) == size, (view, by_name)
        os.close(fd)


def check_jump(view: str) -> None:
    """A program has its position from another one."""
    fd = os.open(view, os.O_RDONLY)
    append("small", b"skipped\n")
    at = int(subprocess.check_output(["stat", "-c", "%s", view]))
    append("small", b"wanted\n")
    assert os.pread(fd, 100, at) == b"wanted\n", view
    os.close(fd)


def create_table(topic: str) -> None:
    create(topic)
    Path(f"{IN}/topics/{topic}/config").write_text("cleanup.policy=compact\nsegment.bytes=1048576\nmin.cleanable.dirty.ratio=0\n")


def compact(topic: str, first_left: int) -> None:
    if KIND == "cluster":
        first = ["klogfs", "cat", "-n", "1", "--printf", "%o", os.environ["SOURCE"], topic]
        until(lambda: int(subprocess.check_output(first)) == first_left)
    else:
        Path(f"{IN}/control").write_text(f"compact {topic}\n")


def check_rewritten(topic: str, view: str) -> None:
    """A gap that was there before the open doesn't move the end, so a pipe back into the topic doesn't get its own output."""
    create_table(topic)
    keys = 8_000
    lines = b"".join(b"%d\t%0999d\n" % (key, key) for key in [0, *range(keys)])
    write(topic, lines, "write.tsv")
    compact(topic, 1)
    with open(f"{IN}/topics/{topic}/config", "a") as config:
        config.write("min.compaction.lag.ms=3600000\n")
    subprocess.run(f"cat {view}/records.tsv | sed s/$/+v2/ >> mnt/{topic}-0/write.tsv", shell=True, check=True, timeout=60)
    text = Path(f"{view}/values").read_bytes()
    assert (text.count(b"+v2\n"), text.count(b"+v2+v2")) == (keys, 0), (view, text.count(b"+v2\n"))


def check_cleaned_before_end() -> None:
    """The cleaner works while the views are open, but has no use for the record after their end."""
    create_table("early")
    keys = 3_000
    write("early", b"".join(b"%d\t%0999d\n" % (key, key) for key in [0, *range(keys)]), "write.tsv")
    until(lambda: status("mnt/early-0")["logEndOffset"] == keys + 1)
    files = [os.open(f"mnt/{view}/values", os.O_RDONLY) for view in ("early-0", "topics/early")]
    assert [os.read(fd, 1) for fd in files] == [b"0", b"0"]
    write("early", b"0\tafter the open\n", "write.tsv")
    compact("early", 1)
    for fd in files:
        assert read_all(fd).endswith(b"%d\n" % (keys - 1))
        os.close(fd)


def check_cleaned() -> None:
    """The cleaner replaces a record before the end by one after it. No key may be missing."""
    create_table("table")
    keys = 40_000
    lines = b"".join(b"%d\t%0999d\n" % (key, key) for key in range(keys))
    write("table", lines, "write.tsv")
    until(lambda: status("mnt/table-0")["logEndOffset"] == keys)
    readers = [start("cat", f"mnt/{view}/records.tsv", stdout=subprocess.PIPE) for view in ("table-0", "topics/table")]
    until(lambda: all(select.select([reader.stdout], [], [], 0)[0] for reader in readers))  # they wait for their pipes
    write("table", lines + b"filler\t%0999d\n" % 0 * 2000, "write.tsv")
    compact("table", keys)
    for reader in readers:
        found = {line.split(b"\t")[0] for line in reader.communicate()[0].splitlines()}
        assert len(found - {b"filler"}) == keys, (reader.args, len(found))


def check_busy() -> None:
    """Each read of these programs finds new records."""
    create("busy")
    start("bash", "-c", f"""while :; do echo '{{"n":1}}'; sleep 0.0002; done >> {IN}/busy-0/write""")
    until(lambda: os.path.getsize("mnt/busy-0/values") > 1000)
    start("tail", "-s", "0.01", "-f", "mnt/busy-0/values", stdout=subprocess.DEVNULL)  # its sizes don't count for the others
    for view in "mnt/busy-0/values", "mnt/topics/busy/values":
        slow = f"import os, time\nwhile os.read(0, {os.path.getsize(view) // 20}): time.sleep(0.02)"
        subprocess.run(["bash", "-c", f"exec python3 -c '{slow}' < {view}"], check=True, timeout=60)
        query = f"select count(*) > 0 from read_json('{view}')"
        assert subprocess.check_output(["duckdb", "-csv", "-noheader", "-c", query], timeout=60) == b"true\n"


create("small")
write("small", b"first\n")
create_large("large")
append("large", b"last\n")
for name in "small-0/values", "small-0/offset/1..", "topics/small/records.jsonl", "topics/small/time/-1h..":
    check_one_end("small", f"mnt/{name}")
check_one_end("large", "mnt/large-0/records.tsv")
check_told("mnt/small-0/values")
check_told("mnt/topics/small/values")
check_jump("mnt/small-0/values")
check_jump("mnt/topics/small/values")
check_cleaned_before_end()
check_cleaned()
check_busy()

if KIND != "disk":
    create("doubled")
    write("doubled", b"x\n" * 300_000)
    subprocess.run("cat mnt/doubled-0/values >> mnt/doubled-0/write", shell=True, check=True, timeout=60)
    assert os.path.getsize("mnt/doubled-0/values") == 1_200_000
    check_rewritten("one", "mnt/one-0")
    check_rewritten("whole", "mnt/topics/whole")
