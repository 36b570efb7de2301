"""Programs get from a topic's view what they get from a plain file with its text."""
import json
import mmap
import os
import shutil
import signal
import subprocess
import time
from pathlib import Path

from common import IN, KIND, Output, start, stop, tools, until

VIEW = "mnt/topics/t/values"


def run(command: str) -> bytes:
    return subprocess.check_output(["bash", "-o", "pipefail", "-c", command])


def produce(first: int, count: int) -> None:
    with open(f"{IN}/topics/t/write.jsonl", "w") as file:
        for n in range(first, first + count):
            value = json.dumps({"n": n, "pad": "x" * (n % 200)})
            print(json.dumps({"key": str(n), "timestamp": now + n * 7 % 5000, "value": value}), file=file)


now = int(time.time() * 1000)
run(f"klogfs topic create {IN} --topic t --partitions 64")
produce(0, 100_000)
until(lambda: run("klogfs cat -c mnt t") == b"100000\n")
os.mkdir("plain")
run("klogfs cat mnt t > plain/values")
text = Path("plain/values").read_bytes()

commands = [
    "grep -c 77 $F", "wc -c < $F", "stat -c %s $F", "head -n -3 $F", "tail -c +9000000 $F", "tac $F", "sort $F",
    "cmp $F plain/values",
    "tar -C $(dirname $F) -c values | tar -xO", "rsync -I $F copy && cat copy", "cp $F copy && cat copy", "rg -c 77 $F",
    "{ head -n 1; wc -c; } < $F", "dd if=$F bs=1M skip=7 count=1 status=none",
    "duckdb -csv -c \"select count(*), sum(n) from read_json('$F')\"",
]
commands += [f"{cat} $F | cat" for cat in tools("cat")] + [f"{tail} -n 3000 $F" for tail in tools("tail")]
for command in commands:
    assert run(f"F={VIEW}; {command}") == run(f"F=plain/values; {command}"), command
with open(VIEW, "rb") as file, mmap.mmap(file.fileno(), 0, mmap.MAP_PRIVATE, mmap.PROT_READ) as mapped:
    assert mapped[-100:] == text[-100:] and mapped[:] == text
shutil.copyfile(VIEW, "copy")
assert Path("copy").read_bytes() == text

# A program that saves positions gets another inode number when the topic grows. One that has the file open keeps its positions.
with open(VIEW, "rb") as file:
    number = os.fstat(file.fileno()).st_ino
    assert run(f"stat -c %i {VIEW}") == b"%d\n" % number
    assert file.read() == text
    produce(100_000, 100)
    assert run(f"stat -c %i {VIEW}") != b"%d\n" % number
    assert len(file.read().splitlines()) == 100
    assert os.pread(file.fileno(), 100_000, 0) == text[:100_000]

# On a busy topic, a size by name ends between two lines, before or after the open. Records are late by up to 5 seconds.
run(f"klogfs topic create {IN} --topic busy --partitions 4")
BUSY = "mnt/topics/busy/values"
writer = start("python3", "-c", f"""
import time
with open("{IN}/topics/busy/write.jsonl", "wb", buffering=0) as file:
    for n in range(1_000_000):
        file.write(b'{{"key":"%d","timestamp":%d,"value":"%d"}}\\n' % (n, {now} + n * 777 % 5000, 7 ** (n % 30)))
        time.sleep(0.0005)
""")
until(lambda: os.path.exists(BUSY) and os.path.getsize(BUSY) > 0)
for _ in range(100):
    begun = time.monotonic()
    size = os.path.getsize(BUSY)
    with open(BUSY, "rb") as file:
        is_same_call = time.monotonic() - begun < 0.1
        sizes = [os.path.getsize(BUSY) for _ in range(3)] + [size] * is_same_call
        grown = file.read()
    assert all(grown[size - 1:size] == b"\n" for size in sizes), sizes
writer.kill()

# Each tail gets each new record once, also from a new partition. That of uutils needs events.
last = run(f"tail -n 1 {VIEW}")
outputs = {}
for tail in tools("tail"):
    for flag in "-f", "-F":
        read, written = os.pipe()
        start(tail, "-s", "1", "-n", "1", flag, VIEW, stdout=written, stderr=subprocess.STDOUT)
        outputs[f"{tail} {flag}"] = Output(read)
for partition, line in (9, b""), (9, b"a\n"), (64, b"b\n"):
    os.makedirs(f"{IN}/t-{partition}", exist_ok=True)
    with open(f"{IN}/t-{partition}/write", "ab") as target:
        target.write(line)
    last += line
    for name, output in outputs.items():
        output.expect(last, name)

# A cluster that doesn't answer keeps no reader from ending.
if KIND == "cluster":
    with open(VIEW, "rb") as file:
        stop(os.environ["SERVER"])
        signal.signal(signal.SIGINT, signal.default_int_handler)  # an ignored signal would be inherited
        reader = start("cat", stdin=file, stdout=subprocess.DEVNULL)
        until(lambda: Path(f"/proc/{reader.pid}/stat").read_text().split()[1:3] in (["(cat)", "S"], ["(cat)", "D"]))
        reader.send_signal(signal.SIGINT)
        assert reader.wait(20) == -signal.SIGINT
        os.kill(int(os.environ["SERVER"]), signal.SIGCONT)
