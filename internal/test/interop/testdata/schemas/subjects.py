"""Compares klogfs with Confluent's serializers: subjects.py KLOGFS DIRECTORY [URL]

Without a URL, it uses the stand-in, and also its topic _schemas. All schemas have the same fields in different orders, so
the wrong one gives no error, but other values.
"""

import base64
import itertools
import json
import os
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager

from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.serialization import SerializationContext

from contexts import Fields, Registry

KLOGFS, DIRECTORY, *GIVEN_URL = sys.argv[1:]
NAMES = {"a": "ann", "b": "bob", "c": "cem", "d": "dan"}
ORDERS = itertools.permutations(NAMES)
# The subjects that the keys and the values of each topic must get.
TOPICS = {
    "plain": ("plain-key", "plain-value"),
    "linked": (":.eu:linked-key", ":.eu:linked-value"),
    "mixed": (":.us:mixed-key", ":.asia:mixed-value"),
    "associated": ("customer-key", ":.east:order"),
    "aliased": ("customer-key", ":.west:order"),
    "released": ("released-key", "released-value"),
}


def new_schema(name: str = "Names", *more: Fields) -> str:
    return json.dumps({"type": "record", "name": name, "fields": [*({"name": n, "type": "string"} for n in next(ORDERS)), *more]})


def fill(registry: Registry) -> None:
    registry.register("associated-value", new_schema(), [])
    for context in "", ":.eu:":
        registry.register(context + "part", new_schema("Part"), [])
    part = {"name": "Part", "subject": "part", "version": 1}
    registry.register(":.eu:nested-value", new_schema("Names", {"name": "part", "type": "Part"}), [part])
    for subject in dict.fromkeys(itertools.chain(*TOPICS.values())):
        registry.register(subject, new_schema(), [])
    registry.associate("associated", "key", "customer-key")
    registry.associate("associated", "value", ":.east:order")
    registry.associate("released", "value", ":.east:order", deleted=True)
    registry.alias("aliased-key", "customer-key")
    registry.alias("aliased-value", ":.west:order")


def klogfs(*args: str, text: str = "") -> str:
    done = subprocess.run([KLOGFS, *args], input=text, capture_output=True, text=True)
    assert done.returncode == 0, done
    return done.stdout


def serialize(topic: str, field: str) -> bytes:
    """Returns the names as Confluent's serializer writes them, after its deserializer has read them again."""
    context = SerializationContext(topic, field)
    data: bytes = AvroSerializer(client, conf={"auto.register.schemas": False, "use.latest.version": True})(NAMES, context)
    assert AvroDeserializer(client)(data, context) == NAMES, (topic, field)
    return data


def raw(field: str | dict[str, str]) -> bytes:
    return field.encode() if isinstance(field, str) else base64.b64decode(field["base64"])


def check(topic: str, text: str) -> None:
    """The last record has the bytes of Confluent's serializers, and klogfs reads them as their deserializers do."""
    record = json.loads(text.splitlines()[-1])
    for field in "key", "value":
        assert raw(record[field]) == expected[topic, field], (topic, field, record)
        assert record["decoded"][field] == NAMES, (topic, field, record)


def compare(*source: str) -> None:
    for topic in topics:
        klogfs("produce", "--format=decoded", "-K", "|", *source, topic, text=f"{json.dumps(NAMES)}|{json.dumps(NAMES)}\n")
        check(topic, klogfs("cat", "--format=jsonl", *source, topic))


@contextmanager
def mounted(*flags: str) -> Iterator[None]:
    klogfs("mount", "--create", "--daemon", "--log-file=log", *flags, "data", "mnt")
    try:
        yield
    finally:
        klogfs("umount", "mnt")


def compare_everywhere(*flags: str) -> None:
    compare(*flags, "data")
    with mounted(*flags):
        for topic in topics:
            with open(f"mnt/{topic}-0/write.jsonl", "a") as f:
                print(json.dumps({"decoded": {"key": NAMES, "value": NAMES}}), file=f)
            with open(f"mnt/{topic}-0/records.jsonl") as f:
                check(topic, f.read())
        compare("mnt")


def compare_references(*flags: str) -> None:
    """A reference is relative to the context. Python's client looks in the default one first, so it is no referee here."""
    value = NAMES | {"part": NAMES}
    klogfs("produce", "--format=decoded", *flags, "data", "nested", text=json.dumps(value) + "\n")
    record = json.loads(klogfs("cat", "--format=jsonl", *flags, "data", "nested").splitlines()[-1])
    part = json.loads(stand_in.versions[":.eu:part"]["schema"])
    assert raw(record["value"]).endswith(b"".join(b"\6" + NAMES[f["name"]].encode() for f in part["fields"])), record
    assert record["decoded"]["value"] == value, record


os.chdir(DIRECTORY)
os.environ["XDG_CACHE_HOME"] = os.path.abspath("cache")
os.mkdir("mnt")
stand_in = Registry()
url = GIVEN_URL[0] if GIVEN_URL else stand_in.serve()
client = SchemaRegistryClient({"url": url})
topics = ["plain"] if GIVEN_URL else list(TOPICS)
if GIVEN_URL:
    for name in TOPICS["plain"]:
        client.register_schema(name, Schema(new_schema()))
else:
    fill(stand_in)
expected = {(topic, field): serialize(topic, field) for topic in topics for field in ("key", "value")}
with mounted():
    for name in [*topics, "nested", "text", "_schemas"]:
        os.mkdir("mnt/topics/" + name)

flag = "--schema-registry=" + url
compare_everywhere(flag)
# A key without a subject stays text.
line = f"k|{json.dumps(NAMES)}\n"
klogfs("produce", "--format=decoded", "-K", "|", "--value-schema=plain-value", flag, "data", "text", text=line)
assert json.loads(klogfs("cat", "--format=jsonl", flag, "data", "text"))["key"] == "k"
if not GIVEN_URL:
    compare_references(flag)
    # The requests don't grow with the records.
    stand_in.requests = 0
    klogfs("produce", "--format=decoded", flag, "data", "plain", text=(json.dumps(NAMES) + "\n") * 1000)
    klogfs("cat", "--format=decoded", flag, "data", "plain")
    assert stand_in.requests < 50, stand_in.requests
    klogfs("produce", "--format=jsonl", "data", "_schemas", text="\n".join(stand_in.records) + "\n")
    compare_everywhere()
    compare_references()
