"""Each tail prints each new record once, also when the size of the view's name falls."""
import json
import os
import subprocess
from pathlib import Path

from common import IN, KIND, Output, create, create_large, start, tools, until, write


def follow(path: str, last: bytes) -> dict[str, Output]:
    """Starts all tails, and waits for the last line."""
    outputs = {}
    for tail in tools("tail"):
        for flag in "-f", "-F":
            read, written = os.pipe()
            start(tail, "-s", "1", "-n", "1", flag, path, stdout=written, stderr=subprocess.STDOUT)
            outputs[f"{tail} {flag} {path}"] = Output(read)
    expect(outputs, last)
    return outputs


def expect(outputs: dict[str, Output], want: bytes) -> None:
    for name, output in outputs.items():
        output.expect(want, name)


create("small")
write("small", b"old\n" * 1000 + b"a\n")
Path(f"{IN}/groups/g/small-0/offset").write_text("0\n")
until(lambda: os.path.exists("mnt/groups/g/small-0/offset"))
names = ["small-0/values", "small-0/offset/900..", "small-0/time/-1h..", "groups/g/small-0/unread"]
small = {name: output for path in names for name, output in follow("mnt/" + path, b"a\n").items()}

create_large("large")
write("large", b"a\n")
large = follow("mnt/large-0/records.tsv", b"\\N\ta\n")
status = json.loads(Path("mnt/large-0/status.json").read_text())
assert KIND == "store" or not status["exactSizes"]["records.tsv"], "the view has no estimate"  # a store soon measures by itself

write("small", b"b\n")
write("large", b"b\n")
expect(small, b"a\nb\n")
expect(large, b"\\N\ta\n\\N\tb\n")

# The deletion makes one name's size smaller, and measuring the other's.
Path(f"{IN}/small-0/log-start-offset").write_text("1001\n")
assert os.stat("mnt/large-0/records.tsv").st_size < 140_000_000
assert KIND == "disk" or os.stat("mnt/small-0/values").st_size == 2
want = b"a\nb\n"
for line in b"c\n", b"d\n":
    want += line
    write("small", line)
    write("large", line)
    expect(small, want)
    expect(large, b"".join(b"\\N\t" + line for line in want.splitlines(True)))

# tail -F goes on in a new topic with the same name.
create("again")
write("again", b"a\n")
again = {name: output for name, output in follow("mnt/again-0/values", b"a\n").items() if " -F " in name}
os.rmdir(f"{IN}/topics/again")
for name, output in again.items():
    until(lambda: b"tail: " in output.read(), lambda: name)  # it says that the file is gone
create("again")
for line in b"first\n", b"second\n":
    write("again", line)
    for name, output in again.items():
        until(lambda: output.read().endswith(line), lambda: (name, output.text))
