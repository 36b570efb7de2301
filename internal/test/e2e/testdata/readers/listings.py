"""A listing has all records, sizes that are about right, and times that tell idle topics from busy ones."""
import json
import os
import subprocess
import time
from pathlib import Path

from common import IN, KIND, create, status, until, write


def run(command: str) -> str:
    return subprocess.check_output(["bash", "-o", "pipefail", "-c", command], text=True).strip()


def mount_again() -> None:
    run(f"bash {os.environ['READERS']}/umount.sh && bash {os.environ['READERS']}/mount.sh")


def fetched() -> int:
    return int(status()["cluster"]["fetchedBytes"])


def check_copies() -> None:
    create("small")
    write("small", b"".join(b"r%d\n" % n for n in range(1500)))
    views = {"values", "records.jsonl", "records.tsv", "decoded.jsonl", "time"}
    for directory in "mnt/topics/small", "mnt/small-0":
        names = set(os.listdir(directory))
        assert views <= names, names
        assert any(name.startswith("write") for name in names) == (KIND != "disk"), names
    assert ("control" in os.listdir("mnt")) == (KIND == "store")
    assert run("grep -rlx r42 mnt/topics/small") == "mnt/topics/small/values"
    for copy in "cp -r $0/. copy", "rsync -r $0/ copy", "mkdir copy && tar -C $0 -c . | tar -C copy -x":
        run(f"bash -o pipefail -c '{copy}' mnt/topics/small; cmp copy/values mnt/small-0/values && rm -rf copy")
        run(f"bash -o pipefail -c '{copy}' mnt/small-0/offset")
        assert run("cat copy/..500 | wc -l; ls copy | grep -c '^[0-9]'; rm -rf copy") == "500\n1000", copy
    assert run("echo mnt/small-0/offset/* | grep -c -F .. || true") == "0"
    for value in "11111111", "22222222":  # the sizes stay
        run(f"echo segment.ms={value} >> {IN}/topics/small/config; sleep 1")
        until(lambda: value in run("rsync -a mnt/topics/small/ copy; cat copy/config"))
        assert value in Path("copy/status.json").read_text()
    create("short")
    write("short", b"x\n" * 1000)
    assert not [name for name in os.listdir("mnt/short-0/offset") if ".." in name]


def check_sizes() -> None:
    count = 30_000 if KIND == "cluster" else 400_000
    for codec in "none", "zstd":
        run(f"klogfs topic create {IN} {codec} --partitions 2")
        for partition in 0, 1:
            line = """awk '{ printf "%d %0190d\\n", $1 * 48271 % 2147483647, $1 }'"""
            run(f"seq {count} | {line} | klogfs produce --quiet -z {codec} -p {partition} {IN} {codec}")
    mount_again()
    names = "values", "records.jsonl", "records.tsv", "decoded.jsonl"
    directories = "topics/none", "none-0", "none-1", "zstd-0", "zstd-1", "topics/zstd"  # the last needs the samples before it
    views = [f"mnt/{directory}/{name}" for directory in directories for name in names]
    if KIND == "cluster":
        assert 1000 < int(run("ls -l mnt/topics/short/values").split()[4]) < 4000
        run("ls -l mnt/topics/*/; du mnt/topics; find mnt/topics -size +1M")
        assert fetched() == 0
    listed = [int(run(f"ls -l {view}").split()[4]) for view in views]
    for view, size in zip(views, listed):
        assert 0.5 < size / int(run(f"cat {view} | wc -c")) < 2, (view, size)


def check_times() -> None:
    """In a cluster, a view is as old as its newest record until the mount has seen the log grow."""
    run("klogfs topic create mnt idle --partitions 2")
    yesterday = int(time.time()) - 86400
    write("idle", json.dumps({"value": "x", "timestamp": yesterday * 1000}).encode() + b"\n", "write.jsonl")
    for view in "idle-0/values", "idle-0/offset/0..", "topics/idle/values":
        mount_again()
        assert os.stat(f"mnt/{view}").st_mtime == yesterday, view
    Path("stamp").touch()
    assert run("find mnt/idle-* mnt/topics/idle -name values -mmin -60") == ""
    time.sleep(0.02)
    write("idle", json.dumps({"value": "y", "timestamp": yesterday * 1000}).encode() + b"\n", "write.jsonl")
    until(lambda: run("find mnt/idle-* mnt/topics/idle -name values -newer stamp") == "mnt/idle-0/values\nmnt/topics/idle/values")


def check_head() -> None:
    run("klogfs topic create mnt wide --partitions 100")
    run(f"""seq -f %249g 200000 | kcat -b {os.environ["SOURCE"].removeprefix("kafka://")} -P -t wide -X batch.size=16384 \\
        -X linger.ms=2000 -X sticky.partitioning.linger.ms=0 -X queue.buffering.max.messages=1000000""")
    mount_again()
    assert run("head -n 1 mnt/topics/wide/values | wc -l") == "1"
    time.sleep(0.5)
    assert fetched() < 20e6, fetched()
    assert run("cat mnt/topics/wide/values | wc -l") == "200000"


check_copies()
check_sizes()
if KIND == "cluster":
    check_times()
    check_head()
