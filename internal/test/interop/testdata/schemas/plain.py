"""Compares klogfs with Google's and Apache's libraries, on data without a registry's header: plain.py KLOGFS DIRECTORY"""
# mypy: allow-untyped-calls, disable-error-code="import"

import base64
import io
import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import avro.io
import avro.name
import avro.schema
import expected
import protos
import values
from google.protobuf import descriptor_pool
from google.protobuf.descriptor_pb2 import FileDescriptorSet
from grpc_tools import protoc

KLOGFS = sys.argv[1]
COUNT = 200
MESSAGES = {
    "shop.all.Scalars": "all", "shop.all.Tree": "all", "shop.all.Tree.Branch.Twig": "all", "shop.all.Labeled": "all",
    "shop.all.WellKnown": "all", "shop.money.Money": "all", "shop.legacy.Legacy": "legacy", "shop.Shipment": "shipment",
}


def klogfs(*args: str, lines: list[Any] | None = None) -> list[Any]:
    text = "".join(json.dumps(line) + "\n" for line in lines or [])
    done = subprocess.run([KLOGFS, *args], input=text, capture_output=True, text=True, check=False)
    if done.returncode != 0 or args[0] == "cat" and done.stderr:
        raise SystemExit(f"klogfs {args}: exit code {done.returncode}: {done.stderr}")
    return [json.loads(line) for line in done.stdout.split("\n")[:-1]] if args[0] == "cat" else []


def bytes_of(field: Any) -> bytes:
    return field.encode() if isinstance(field, str) else base64.b64decode(field["base64"])


def is_same(got: Any, want: Any) -> bool:
    """A large double may be written without a point. An integer must have all digits."""
    if isinstance(got, dict) and isinstance(want, dict):
        return list(got) == list(want) and is_same(list(got.values()), list(want.values()))
    if isinstance(got, list) and isinstance(want, list):
        return len(got) == len(want) and all(map(is_same, got, want))
    if isinstance(got, int) and isinstance(want, float):
        return float(got) == want
    return bool(got == want)


def check(what: str, got: list[Any], want: list[Any]) -> None:
    for i, (one, other) in enumerate(zip(got, want, strict=True)):
        if not is_same(one, other):
            raise SystemExit(f"{what}, record {i}:\n got {one!r}\nwant {other!r}")


def compare(file: str, payloads: list[bytes], read: Callable[[bytes], Any]) -> None:
    """klogfs must show what the library reads, and the library must read the same from what klogfs writes."""
    topic = f"t{len(os.listdir('data'))}"
    copy = topic + "-copy"
    for name in topic, copy:
        klogfs("topic", "create", "--log-dirs=data", "--topic", name)
    fields = [{"base64": expected.b64(payload)} for payload in payloads]
    klogfs("produce", "--json", "data", topic, lines=[{"key": field, "value": field} for field in fields])
    rule = f"--decode=key:{file},{file}"
    want = json.loads(json.dumps([read(payload) for payload in payloads]))
    records = klogfs("cat", "--json", rule, "data", topic)
    check(f"{file}: decoded.jsonl", klogfs("cat", "--format=decoded", rule, "data", topic), want)
    klogfs("produce", "--json", rule, "data", copy, lines=[{"decoded": r["decoded"]} for r in records])
    written = klogfs("cat", "--json", rule, "data", copy)
    for side in "key", "value":
        check(f"{file}: the {side} read", [r["decoded"][side] for r in records], want)
        check(f"{file}: the {side} written", json.loads(json.dumps([read(bytes_of(r[side])) for r in written])), want)
    print(file, len(written))


def write_descriptor_set() -> None:
    """protoc gets the files that it lacks from Python's modules."""
    known = FileDescriptorSet()
    for name in protos.BUILT_IN:
        descriptor_pool.Default().FindFileByName(sys.modules[name].DESCRIPTOR.name).CopyToProto(known.file.add())
    Path("known.desc").write_bytes(known.SerializeToString())
    flags = [f"-I{protos.SOURCES}", "--descriptor_set_in=known.desc", "--include_imports", "--include_source_info", "-oshop.desc"]
    if protoc.main(["protoc", *flags, "shop/all.proto", "shop/legacy.proto", "shop/shipment.proto"]) != 0:
        raise SystemExit("protoc has failed")


def compare_message(name: str, source: str) -> None:
    kind = protos.message(name)
    payloads = [values.proto(kind()).SerializeToString() for _ in range(COUNT)]
    for file in protos.SOURCES / f"shop/{source}.proto", "shop.desc":
        compare(f"{file}:{name}", payloads, lambda payload: expected.proto(kind.FromString(payload)))


def compare_avro(schema: Any, *imports: Any) -> None:
    """Each of the schemas gets its own file."""
    folder = Path(f"avro{len(os.listdir('.'))}")
    folder.mkdir()
    names = avro.name.Names()
    for i, part in enumerate([*imports, schema]):
        file = folder / f"{i}.avsc"
        file.write_text(json.dumps(part, indent=2))
        parsed = avro.schema.make_avsc_object(part, names)
    types = expected.AvroTypes(schema, *imports)

    def write() -> bytes:
        out = io.BytesIO()
        avro.io.DatumWriter(parsed).write(values.avro(types, schema), avro.io.BinaryEncoder(out))
        return out.getvalue()

    def read(payload: bytes) -> Any:
        source = io.BytesIO(payload)
        value = avro.io.DatumReader(parsed).read(avro.io.BinaryDecoder(source))
        if source.read():
            raise SystemExit(f"{file}: {payload!r} has bytes left over")
        return expected.avro(types, schema, value)

    compare(str(file), [write() for _ in range(COUNT)], read)


def record(name: str, **fields: Any) -> dict[str, Any]:
    return {"type": "record", "name": name, "namespace": "shop", "fields": [{"name": n, "type": t} for n, t in fields.items()]}


os.chdir(sys.argv[2])
os.mkdir("data")
write_descriptor_set()
for message, stem in MESSAGES.items():
    compare_message(message, stem)

COUNTRY = {"type": "enum", "name": "Country", "namespace": "geo", "symbols": ["DE", "JP"]}
ADDRESS = record("Address", street="string", country="geo.Country")
# Its first byte is often 0, like that of a registry's header.
ORDER = record(
    "Order", note=["null", "string"], id="long", to="Address", others={"type": "array", "items": "shop.Address"},
    counts={"type": "map", "values": "int"}, weight="double", paid="boolean", blob="bytes", next=["null", "Order"],
    hash={"type": "fixed", "name": "Hash", "size": 4}, day={"type": "int", "logicalType": "date"},
)
compare_avro(ORDER, COUNTRY, ADDRESS)
for plain in "bytes", "string", "long", ["null", "string"]:
    compare_avro(plain)
