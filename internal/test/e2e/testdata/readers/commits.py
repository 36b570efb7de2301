"""klogfs cat --commit-on-read loses no record, however it ends."""
import json
import os
import shlex
import signal
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

from common import KIND, start, status, stop, until

SOURCE = sys.argv[1]
TOPIC = "mounted" if SOURCE == "mnt" else "direct"
NOWHERE = os.open(os.devnull, os.O_WRONLY)


def command(group: str, *flags: str) -> list[str]:
    return ["klogfs", "cat", "--group", TOPIC + group, "--commit-on-read", *flags, SOURCE, TOPIC]


def cat(group: str, *flags: str) -> "subprocess.CompletedProcess[str]":
    return subprocess.run(command(group, *flags), capture_output=True, text=True, check=False)


def follow(group: str, **options: Any) -> "subprocess.Popen[bytes]":
    return start(*command(group, "--follow"), stderr=subprocess.PIPE, **options)


def offsets(group: str) -> list[int]:
    try:
        committed = json.loads(Path(f"mnt/groups/{TOPIC}{group}/.offsets").read_text())
    except FileNotFoundError:
        committed = {}
    return [committed.get(f"{TOPIC}-{n}", 0) for n in range(4)]


def produce(first: int, end: int) -> None:
    """The record n is at offset n // 4 of partition n % 4, and later than those before it."""
    for partition in range(4):
        with open(f"mnt/{TOPIC}-{partition}/write.jsonl", "w") as file:
            for n in range(first + partition, end, 4):
                print(json.dumps({"timestamp": now + n, "value": str(n)}), file=file)


def numbers(text: str | bytes) -> list[int]:
    return [int(line) for line in text.split()]


def error_of(process: "subprocess.Popen[bytes]") -> str:
    assert process.wait(60) == 2 and process.stderr
    return process.stderr.read().decode()


ALL, now = 200_000, int(time.time() * 1000)
subprocess.run(["klogfs", "topic", "create", "mnt", "--topic", TOPIC, "--partitions", "4"], check=True)
produce(0, ALL)

# Records that a pattern leaves out count as read, but -n commits only up to the last one that it has printed.
assert numbers(cat("limit", "-n", "2", "--grep", "^10[01]$").stdout) == [100, 101] and offsets("limit") == [26, 26, 0, 0]
assert cat("limit", "-n", "2", "--grep", "^10[01]$").returncode == 1 and offsets("limit") == [ALL // 4] * 4

# After each signal, the next run begins at or before the first record that the reader lacks.
for ending in signal.SIGTERM, signal.SIGINT, signal.SIGKILL:
    process = follow(ending.name, stdout=subprocess.PIPE, preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL))
    assert process.stdout
    taken = b""
    while len(taken) < 100_003:
        taken += os.read(process.stdout.fileno(), 100_003 - len(taken))
    whole = taken.count(b"\n")
    if ending == signal.SIGKILL:
        until(lambda: sum(offsets(ending.name)) >= whole)
    process.send_signal(ending)
    assert process.wait(60) == (-ending if ending == signal.SIGKILL else 0)
    assert process.stdout.read().endswith(b"\n"), "the pipe has a part of a line"
    assert numbers(cat(ending.name).stdout) == list(range(whole, ALL))

# A full disk commits nothing.
with open("/dev/full", "w") as full:
    assert "no space" in error_of(follow("full", stdout=full)) and offsets("full") == [0] * 4

# A part of a line never begins the next run's record, after a failed write or a kill.
appending = f"{shlex.join(command('cut'))} >> cut"
assert subprocess.run(["bash", "-c", f"trap '' XFSZ; ulimit -f 101; {appending}"], check=False).returncode == 2
assert Path("cut").read_text().endswith("\n")
whole = len(numbers(Path("cut").read_text()))
subprocess.run(["bash", "-c", f"printf 0 >> cut; {appending}"], check=True)
assert numbers(Path("cut").read_text()) == [*range(whole), 0, *range(whole, ALL)]
os.remove("cut")

# A signal ends the command while the cluster doesn't answer.
if KIND == "cluster":
    process = follow("stuck", stdout=NOWHERE, env={**os.environ, "KLOGFS_MIN_TIME_LIMIT": "1s"})
    until(lambda: sum(offsets("stuck")) == ALL)
    stop(os.environ["SERVER"])
    process.terminate()
    assert "repeat" in error_of(process)
    os.kill(int(os.environ["SERVER"]), signal.SIGCONT)

# A follower gets new partitions, and stops if somebody else moves its group.
with open("out", "w") as out:
    process = follow("file", stdout=out)
until(lambda: sum(offsets("file")) == ALL)
os.mkdir(f"mnt/{TOPIC}-4")
Path(f"mnt/{TOPIC}-4/write").write_text(f"{ALL}\n")
until(lambda: Path("out").read_text().endswith(f"{ALL}\n"))
Path(f"mnt/groups/{TOPIC}file/{TOPIC}-1/offset").write_text("7\n")
assert "somebody else has moved" in error_of(process) and offsets("file")[1] == 7
assert numbers(Path("out").read_text()) == list(range(ALL + 1))

# It says how many records were deleted.
Path(f"mnt/{TOPIC}-1/log-start-offset").write_text("107\n")
result = cat("file", "-n", "1", "-p", "1")
assert numbers(result.stdout) == [107 * 4 + 1] and "missed up to 100 records" in result.stderr and result.returncode == 2, result

# A group with a member is refused.
server = os.environ["SOURCE"].removeprefix("kafka://") if KIND == "cluster" else status()["listen"]["address"]
member = start("kcat", "-b", server, "-G", TOPIC + "member", TOPIC, stdout=subprocess.DEVNULL, stderr=subprocess.PIPE)
assert member.stderr
while b"assigned" not in member.stderr.readline():
    assert member.poll() is None
result = cat("member")
assert result.returncode == 2 and not result.stdout and "has active members" in result.stderr, result
member.terminate()

# The offsets of a deleted topic must not get to the next one.
process = follow("gone", stdout=NOWHERE)
until(lambda: sum(offsets("gone")) == ALL)
os.rmdir(f"mnt/topics/{TOPIC}")
os.mkdir(f"mnt/topics/{TOPIC}")
Path(f"mnt/{TOPIC}-0/write").write_text("1\n")
assert error_of(process)
assert cat("gone").stdout == "1\n"
