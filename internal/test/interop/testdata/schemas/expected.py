"""Turns what Confluent's deserializers return into the JSON that klogfs must show."""

import base64
import io
import json
import math
import struct
from datetime import datetime, timedelta
from decimal import Decimal

import fastavro
from google.protobuf import json_format

# What is inside the bytes of a big-decimal. fastavro doesn't know this logical type.
BIG_DECIMAL = {"type": "record", "name": "B", "fields": [{"name": "digits", "type": "bytes"}, {"name": "scale", "type": "int"}]}


def b64(data):
    return base64.b64encode(data).decode()


def plain(data):
    """Returns the JSON for a value without a schema."""
    if data is None:
        return None
    try:
        return json.loads(data.decode())
    except UnicodeDecodeError:
        return {"base64": b64(data)}
    except json.JSONDecodeError:
        return data.decode()


def real(x, single):
    if not math.isfinite(x):
        return json.dumps(x)
    if not single:
        return x
    candidates = (float(f"{x:.{digits}g}") for digits in range(1, 10))
    return next(c for c in candidates if struct.pack("f", c) == struct.pack("f", x))


def decimal(digits, scale):
    return format(Decimal(f"{int.from_bytes(digits, 'big', signed=True)}e{-scale}"), "f")


class AvroTypes:
    """The named types of some schemas. Their names must be unique without the namespace."""

    def __init__(self, *schemas):
        self.named = {}
        for schema in schemas:
            json.loads(json.dumps(schema), object_hook=self.add)

    def add(self, node):
        if node.get("type") in ("record", "enum", "fixed"):
            self.named[node["name"]] = node
        return node

    def resolve(self, schema):
        return self.named.get(schema.rpartition(".")[2], {"type": schema}) if isinstance(schema, str) else schema

    def branch(self, union, value):
        """Returns the branch that has a value. Python must have a different type for each branch."""
        for schema in map(self.resolve, union):
            kind = schema.get("logicalType", schema["type"])
            if isinstance(value, PYTHON_TYPES[kind]) and (kind != "record" or list(value) == [f["name"] for f in schema["fields"]]):
                return schema
        raise ValueError(f"{value!r} isn't in {union}")


PYTHON_TYPES = {
    "null": type(None), "boolean": bool, "int": int, "long": int, "float": float, "double": float, "bytes": bytes, "string": str,
    "enum": str, "record": dict, "array": list, "decimal": Decimal, "timestamp-millis": datetime,
}


def avro(types, schema, v):
    schema = types.resolve(schema)
    if isinstance(schema, list):
        schema = types.branch(schema, v)
    logical = schema.get("logicalType", "")
    match logical.removeprefix("local-").split("-"):
        case ["decimal"]:
            return format(v, f".{schema.get('scale', 0)}f")
        case ["big", "decimal"]:
            return decimal(**fastavro.schemaless_reader(io.BytesIO(v), BIG_DECIMAL))
        case ["uuid"]:
            return str(v)
        case ["duration"]:
            return duration(v)
        case ["date"]:
            return v.isoformat()
        case ["time", unit]:
            return v.isoformat(unit + "econds")
        case ["timestamp", unit]:
            return timestamp(v, unit) + ("" if logical.startswith("local-") else "Z")
    match schema["type"]:
        case "record":
            return {f["name"]: avro(types, f["type"], v[f["name"]]) for f in schema["fields"]}
        case "array":
            return [avro(types, schema["items"], item) for item in v]
        case "map":
            return {key: avro(types, schema["values"], v[key]) for key in sorted(v)}
        case "bytes" | "fixed":
            return b64(v)
        case "float" | "double":
            return real(v, schema["type"] == "float")
    return v


def duration(v):
    """Returns ISO 8601's form. fastavro counts 30 days for a month."""
    def units(**amounts):
        return "".join(f"{n}{unit}" for unit, n in amounts.items() if n)

    seconds = f"{v.seconds % 60}.{v.microseconds // 1000:03}" if v.microseconds else v.seconds % 60
    days = units(Y=v.days // 360, M=v.days // 30 % 12, D=v.days % 30)
    time = units(H=v.seconds // 3600, M=v.seconds // 60 % 60, S=seconds)
    return f"P{days}T{time}" if time else f"P{days or '0D'}"


def timestamp(v, unit):
    if unit == "nanos":  # fastavro returns the number
        return (datetime(1970, 1, 1) + timedelta(seconds=v // 10**9)).isoformat() + f".{v % 10**9:09}"
    return v.replace(tzinfo=None).isoformat(timespec=unit + "econds")


def proto(m):
    name = m.DESCRIPTOR.full_name
    if name == "confluent.type.Decimal":
        return decimal(m.value, m.scale)
    if name == "google.type.Date":
        return f"{m.year:04}-{m.month:02}-{m.day:02}"
    if name == "google.protobuf.Int64Value":  # a number, like other integers of 64 bits
        return m.value
    if name == "google.protobuf.FieldMask":  # it has the names of the .proto file, like the fields that it refers to
        return ",".join(m.paths)
    if name.startswith("google.protobuf."):
        return json.loads(json_format.MessageToJson(m, sort_keys=True))
    return {f.name: proto_field(f, getattr(m, f.name)) for f in m.DESCRIPTOR.fields if not f.has_presence or m.HasField(f.name)}


def proto_field(f, v):
    if f.message_type and f.message_type.GetOptions().map_entry:
        return {key: proto_value(f.message_type.fields[1], v[key]) for key in sorted(v)}
    return [proto_value(f, item) for item in v] if f.is_repeated else proto_value(f, v)


def proto_value(f, v):
    if f.message_type:
        return proto(v)
    if f.enum_type and v in f.enum_type.values_by_number:
        return f.enum_type.values_by_number[v].name
    if f.type in (f.TYPE_FLOAT, f.TYPE_DOUBLE):
        return real(v, f.type == f.TYPE_FLOAT)
    return b64(v) if f.type == f.TYPE_BYTES else v
