"""Makes random values for a schema. Many of them are at the limits of their types."""

import io
import math
import random
import uuid
from datetime import datetime, timedelta, timezone
from decimal import Decimal

import fastavro
from google.protobuf.duration_pb2 import Duration

from expected import BIG_DECIMAL, AvroTypes

rng = random.Random(1)


def integer(bits, signed=True):
    low, high = (-(1 << bits - 1), (1 << bits - 1) - 1) if signed else (0, (1 << bits) - 1)
    return rng.choice([low, high, 0, rng.randint(max(low, -99), 99), rng.randint(low, high)])


def real():
    scaled = rng.uniform(-1, 1) * 10.0 ** rng.randint(-40, 37)
    return rng.choice([scaled, scaled, round(rng.uniform(0, 100), 2), rng.choice([0.0, -0.0, math.nan, math.inf, -math.inf])])


def text():
    pieces = "tea", "rice", " ", '"', "\\", "\n", "\t", "\0", "<&>", "é", "茶", "🫖", "\u2028", "\x7f"
    return "".join(rng.choices(pieces, k=rng.randint(0, 5)))


def data():
    return rng.randbytes(rng.randint(0, 9))


def moment():
    day = rng.choice([datetime(1, 1, 2), datetime(1969, 12, 31), datetime(2026, 12, 17), datetime(9999, 12, 30)])
    return day + timedelta(seconds=rng.randrange(86400), microseconds=rng.choice([0, 120000, rng.randrange(10**6)]))


def millis():
    t = moment()
    return t.replace(microsecond=t.microsecond // 1000 * 1000)


def several(depth):
    return range(rng.randint(0, max(3 - depth, 0)))


def document(depth=0):
    return rng.choice([
        lambda: None, lambda: rng.random() < 0.5, text, lambda: rng.randint(-99, 99) / 4,
        lambda: [document(depth + 1) for _ in several(depth)], lambda: {text(): document(depth + 1) for _ in several(depth)},
    ])()


def decimal(schema):
    limit = 10 ** schema["precision"] - 1
    return Decimal(f"{rng.choice([0, limit, -limit, rng.randint(-9, 9), rng.randint(-limit, limit)])}e-{schema.get('scale', 0)}")


def big_decimal(_):
    fastavro.schemaless_writer(out := io.BytesIO(), BIG_DECIMAL, {"digits": rng.randbytes(rng.randint(1, 20)), "scale": rng.randint(-3, 9)})
    return out.getvalue()


LOGICAL = {
    "decimal": decimal,
    "big-decimal": big_decimal,
    "uuid": lambda schema: rng.randbytes(16) if schema["type"] == "fixed" else uuid.UUID(bytes=rng.randbytes(16)),
    "duration": lambda _: timedelta(days=rng.choice([0, rng.randrange(999)]), milliseconds=rng.choice([0, 61000, rng.randrange(86400000)])),
    "date": lambda _: moment().date(),
    "time-millis": lambda _: millis().time(),
    "time-micros": lambda _: moment().time(),
    "timestamp-millis": lambda _: millis().replace(tzinfo=timezone.utc),
    "timestamp-micros": lambda _: moment().replace(tzinfo=timezone.utc),
    "local-timestamp-millis": lambda _: millis(),
    "local-timestamp-micros": lambda _: moment(),
}
AVRO_SCALARS = {
    "null": lambda: None, "boolean": lambda: rng.random() < 0.5, "int": lambda: integer(32), "long": lambda: integer(64),
    "float": real, "double": real, "bytes": data, "string": text,
}


def avro(types: AvroTypes, schema, depth=0):
    schema = types.resolve(schema)
    if isinstance(schema, list):
        return avro(types, rng.choice(schema) if depth < 6 else schema[0], depth)
    if schema.get("logicalType") in LOGICAL:
        return LOGICAL[schema["logicalType"]](schema)
    match schema["type"]:
        case "record":
            return {f["name"]: avro(types, f["type"], depth + 1) for f in schema["fields"]}
        case "array":
            return [avro(types, schema["items"], depth + 1) for _ in several(depth - 1)]
        case "map":
            return {text(): avro(types, schema["values"], depth + 1) for _ in several(depth - 1)}
        case "enum":
            return rng.choice(schema["symbols"])
        case "fixed":
            return rng.randbytes(schema["size"])
    return AVRO_SCALARS[schema["type"]]()


def proto_scalar(f):
    if f.enum_type:  # an open enum can have a number without a name
        return rng.choice(list(f.enum_type.values_by_number) + [77] * (not f.enum_type.is_closed))
    return {
        f.CPPTYPE_INT32: lambda: integer(32), f.CPPTYPE_UINT32: lambda: integer(32, False),
        f.CPPTYPE_INT64: lambda: integer(64), f.CPPTYPE_UINT64: lambda: integer(64, False),
        f.CPPTYPE_FLOAT: real, f.CPPTYPE_DOUBLE: real, f.CPPTYPE_BOOL: lambda: rng.random() < 0.5,
        f.CPPTYPE_STRING: data if f.type == f.TYPE_BYTES else text,
    }[f.cpp_type]()


def proto(m, depth=0):
    """Fills a message, and returns it."""
    m.SetInParent()
    match m.DESCRIPTOR.full_name:
        case "google.protobuf.Timestamp":
            m.FromDatetime(moment())
            m.nanos += rng.choice([0, 0, 7])
        case "google.protobuf.Duration":
            m.FromNanoseconds(integer(64) // rng.choice([1, 10**10]) * rng.choice([1, 10]))
        case "google.protobuf.Struct":
            m.update({text(): document() for _ in several(0)})
        case "google.protobuf.Value":
            m.list_value.extend([document(), document()])
        case "google.protobuf.FieldMask":
            m.paths.extend(rng.sample(["id", "user.display_name", "a_b"], 2))
        case "google.protobuf.Any":
            m.Pack(proto(Duration()))
        case "google.type.Date":
            m.year, m.month, m.day = moment().timetuple()[:3]
        case "confluent.type.Decimal":
            m.value, m.scale = rng.randbytes(rng.randint(1, 20)), rng.randint(-2, 9)
        case _:
            for f in m.DESCRIPTOR.fields:
                if f.is_required or rng.random() < 0.7:
                    proto_field(m, f, depth)
    return m


def proto_field(m, f, depth):
    value = getattr(m, f.name)
    if f.message_type and f.message_type.GetOptions().map_entry:
        keys, values = f.message_type.fields
        for _ in several(depth):
            if values.message_type:
                proto(value[proto_scalar(keys)], depth + 1)
            else:
                value[proto_scalar(keys)] = proto_scalar(values)
    elif f.is_repeated:
        for _ in several(depth):
            proto(value.add(), depth + 1) if f.message_type else value.append(proto_scalar(f))
    elif f.message_type:
        proto(value, depth + 1)
    else:
        setattr(m, f.name, proto_scalar(f))
