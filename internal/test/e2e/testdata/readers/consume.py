"""klogfs consume commits no batch after a signal, leaves no process, and exports each record once wherever it is killed."""
import json
import os
import pty
import random
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from common import is_stopped, start, until

SOURCE = sys.argv[1]
PARTITIONS = 4


def consume(group: str, script: str, *flags: str, **options: Any) -> "subprocess.Popen[bytes]":
    return start("klogfs", "consume", "--group", group, *flags, SOURCE, "t", "--", "sh", "-c", script, **options)


def committed(group: str) -> int:
    return sum(json.loads(Path(f"mnt/groups/{group}/.offsets").read_text()).values())


def produce(numbers: range) -> None:
    for partition in range(PARTITIONS):
        Path(f"mnt/t-{partition}/write").write_text("".join(f"{n}\n" for n in numbers[partition::PARTITIONS]))


def await_pid() -> str:
    """Returns what a command has written to the file pid, and removes that."""
    until(lambda: os.path.exists("pid") and Path("pid").read_text().endswith("\n"))
    pid = Path("pid").read_text().strip()
    os.remove("pid")
    return pid


def has_ended(pid: str) -> bool:
    try:
        return "State:\tZ" in Path(f"/proc/{pid}/status").read_text()
    except (FileNotFoundError, ProcessLookupError):
        return True


def with_sigint() -> None:
    signal.signal(signal.SIGINT, signal.SIG_DFL)


subprocess.run(["klogfs", "topic", "create", "mnt", "--topic", "t", "--partitions", str(PARTITIONS)], check=True)
ALL = 4000
produce(range(ALL))

# The command gets the signal, and its exit code 0 then commits nothing. That is the normal end only for a follower.
GRACEFUL = "trap 'touch ended; exit 0' TERM INT; echo $$ > pid; while :; do sleep 0.01; done"
for ending, flag, code in (signal.SIGTERM, "--json", 1), (signal.SIGINT, "--json", 1), (signal.SIGTERM, "--follow", 0):
    process = consume("signal", GRACEFUL, flag, stderr=subprocess.PIPE, preexec_fn=with_sigint)
    await_pid()
    process.send_signal(ending)
    assert process.wait(60) == code and process.stderr and b"not committed" in process.stderr.read()
    assert committed("signal") == 0
    os.remove("ended")

process = consume("signal", "echo $$ > pid; kill -STOP $$", stderr=subprocess.DEVNULL)
stopped = Path("/proc", await_pid())
until(lambda: is_stopped(stopped))
process.terminate()
assert process.wait(60) == 1

# The children of the command end with klogfs, also in a terminal, and also if only the command has failed. timeout starts
# a process group of its own.
CHILD = "timeout 600 sh -c 'echo $$ > pid; exec sleep 600'"
_, terminal = pty.openpty()
for ending in signal.SIGKILL, signal.SIGTERM:
    words = ["klogfs", "consume", "--group", "signal", SOURCE, "t", "--", "sh", "-c", f"{CHILD}; :"]
    process = start("setsid", "--ctty", *words, stdin=terminal)
    child = await_pid()
    process.send_signal(ending)
    process.wait(60)
    until(lambda: has_ended(child))
process = consume("signal", f"{CHILD} & until [ -s pid ]; do sleep 0.01; done; exit 3", stderr=subprocess.DEVNULL)
assert process.wait(60) == 1
child = await_pid()
until(lambda: has_ended(child))
assert committed("signal") == 0

# A follower waits for no full batch, and stops if somebody else commits.
process = consume("tail", "cat >> followed", "--follow", stderr=subprocess.PIPE)
until(lambda: os.path.exists("followed") and committed("tail") == ALL)
produce(range(ALL, ALL + PARTITIONS))
ALL += PARTITIONS
until(lambda: committed("tail") == ALL)
Path("mnt/groups/tail/t-1/offset").write_text("7\n")
assert process.wait(60) == 1 and process.stderr and b"somebody else" in process.stderr.read()
assert sorted(map(int, Path("followed").read_text().split())) == list(range(ALL))

# An export with a filter is killed at random, while the topic grows and the size of the batches changes.
seed = random.getrandbits(32)
print("seed", seed)
random.seed(seed)
os.mkdir("export")
EXPORT = 'echo >> begun; { head -c 20; sleep 0.002; cat; } > "export/$KLOGFS_BATCH"'
FILTER = ["--grep", "[0-6]..$"]
for _ in range(40):
    Path("begun").write_text("")
    process = consume("export", EXPORT, "--follow", "--batch", str(random.randint(1, 150)), *FILTER)
    produce(range(ALL, ALL + 1000))
    ALL += 1000
    until(lambda: os.path.getsize("begun"))
    time.sleep(random.random() * 0.04)
    process.kill()
    process.wait()
    if SOURCE != "mnt":
        time.sleep(0.05)  # the server may still have a commit of the killed process to work on
assert consume("export", EXPORT, *FILTER).wait(120) == 0
exported = sorted(int(line) for file in Path("export").iterdir() for line in file.read_text().split())
assert exported == [n for n in range(100, ALL) if n // 100 % 10 <= 6]
