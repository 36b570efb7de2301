"""The schemas and records of the test. Each topic is a generator of keys and values."""

import json
from typing import Callable, NamedTuple

from confluent_kafka.schema_registry import Schema, SchemaReference, header_schema_id_serializer
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer

import expected
import protos
import values


class Part(NamedTuple):
    """A key or a value."""

    write: Callable  # returns the bytes for a context
    read: Callable = None  # returns the JSON for the bytes and a context. A part without a schema ID has none


def raw(data):
    return Part(lambda _: data)


NULL = raw(None)


def guid_prefix(payload, _, schema_id):
    return schema_id.guid_to_bytes() + payload


IN_HEADER = {"schema.id.serializer": header_schema_id_serializer}
GUID_PREFIX = {"schema.id.serializer": guid_prefix}


class Parts:
    """Makes keys and values. The readers have their own client, so they get each schema from the registry."""

    def __init__(self, connect):
        self.client, self.reader_client = connect(), connect()

    def avro(self, subject, schema, uses=(), conf=None, value=None):
        """uses is a chain of references, each with its subject and schema. The default value is random."""
        types = expected.AvroTypes(schema, *(used for _, used in uses))
        writer = AvroSerializer(self.client, self.avro_schema(schema, uses) if uses else json.dumps(schema), conf=settings(subject, conf))
        reader = AvroDeserializer(self.reader_client, conf=settings(subject))
        return Part(
            lambda ctx: writer(value or values.avro(types, schema), ctx),
            lambda data, ctx: expected.avro(types, schema, reader(data, ctx)),
        )

    def avro_schema(self, schema, uses):
        if not uses:
            return Schema(json.dumps(schema), "AVRO")
        (subject, used), *rest = uses
        reference = self.reference(f"{used['namespace']}.{used['name']}", subject, self.avro_schema(used, rest))
        return Schema(json.dumps(schema), "AVRO", [reference])

    def reference(self, name, subject, schema):
        self.client.register_schema(subject, schema)
        return SchemaReference(name, subject, self.client.lookup_schema(subject, schema).version)

    def proto(self, subject, name, conf=None):
        kind = protos.message(name)
        imports = {"reference.subject.name.strategy": lambda _, file: f"{subject}/{file.name}"}
        writer = ProtobufSerializer(kind, self.client, settings(subject, conf) | imports)
        reader = ProtobufDeserializer(kind, settings(subject), self.reader_client)
        return Part(lambda ctx: writer(values.proto(kind()), ctx), lambda data, ctx: expected.proto(reader(data, ctx)))

    def json(self, subject, conf=None):
        user = self.reference("user.json", "user.json", Schema(json.dumps(USER), "JSON"))
        writer = JSONSerializer(Schema(json.dumps(EVENT | {"title": subject}), "JSON", [user]), self.client, conf=settings(subject, conf))
        reader = JSONDeserializer(None, schema_registry_client=self.reader_client, conf=settings(subject))
        return Part(lambda ctx: writer({"user": {"name": values.text(), "id": values.integer(64)}, "data": values.document()}, ctx), reader)


def settings(subject, conf=None):
    return {"subject.name.strategy": lambda *_: subject} | (conf or {})


USER = {"type": "object", "required": ["id"], "properties": {"name": {"type": "string"}, "id": {"type": "integer"}}}
EVENT = {"type": "object", "properties": {"user": {"$ref": "user.json"}, "data": {}}}


def record(name, /, namespace="shop", **fields):
    return {"type": "record", "name": name, "namespace": namespace, "fields": [{"name": n, "type": t} for n, t in fields.items()]}


def logical(base, name, /, **more):
    return {"type": base, "logicalType": name} | more


def array(items):
    return {"type": "array", "items": items}


PRIMITIVE = record("Primitive", **{f"a_{t}": t for t in ("string", "null", "boolean", "int", "long", "float", "double", "bytes")})
LOGICAL = record(
    "Logical",
    price=logical("bytes", "decimal", precision=9, scale=2),
    huge=logical("bytes", "decimal", precision=38, scale=18),
    whole=logical("bytes", "decimal", precision=5),
    fixed_decimal=logical("fixed", "decimal", name="Amount", size=8, precision=18, scale=4),
    big_decimal=logical("bytes", "big-decimal"),
    uuid=logical("string", "uuid"),
    fixed_uuid=logical("fixed", "uuid", name="UUID", size=16),
    duration=logical("fixed", "duration", name="Duration", size=12),
    date=logical("int", "date"),
    time_millis=logical("int", "time-millis"),
    time_micros=logical("long", "time-micros"),
    unknown=logical("long", "furlongs"),
    **{
        f"{local}timestamp_{unit}": logical("long", f"{local}timestamp-{unit}".replace("_", "-"))
        for local in ("", "local_") for unit in ("millis", "micros", "nanos")
    },
)
COMPLEX = record(
    "Complex",
    color={"type": "enum", "name": "Color", "symbols": ["RED", "GREEN", "BLUE"]},
    hash={"type": "fixed", "name": "Hash", "size": 4},
    matrix=array(array("float")),
    colors={"type": "map", "values": ["null", "Color"]},
    scalar=["null", "boolean", "long", "double", "string", "bytes", array("shop.Hash")],
    price=[logical("bytes", "decimal", precision=9, scale=2), "null"],
    time=["null", logical("long", "timestamp-millis")],
    method=[record("Card", number="string"), record("Transfer", "bank", iban="string", instant="boolean")],
    empty=record("Empty"),
)
TREE = record("Tree", label="string", next=["null", "Tree"], children=array("Tree"))
COUNTRY = {"type": "enum", "name": "Country", "namespace": "geo", "symbols": ["DE", "JP"]}
ADDRESS = record("Address", "geo", street="string", country="Country")
GEO = [("address", ADDRESS), ("country", COUNTRY)]
CUSTOMER = record("Customer", home="geo.Address", others=array("geo.Address"))
KEY = record("Key", region=["null", "string"], id="long", name="string")
VERSIONS = [
    record("Order", id="int", item="string"),
    record("Order", id="long", item="string", note=["null", "string"]),
    record("Order", note=["null", "string"], id="long", total="double"),
]


def avro(p):
    key = p.avro("avro-key", KEY)
    for value, n in [
        (p.avro("primitive", PRIMITIVE), 40),
        (p.avro("logical", LOGICAL), 60),
        (p.avro("complex", COMPLEX), 60),
        (p.avro("tree", TREE), 10),
        (p.avro("customer", CUSTOMER, GEO), 10),
        (p.avro("karapace-customer", CUSTOMER, [("karapace-address", ADDRESS), ("karapace-country", COUNTRY)]), 10),
        *((p.avro(f"top-{i}", schema), 5) for i, schema in enumerate(["string", "long", "double", array("int"), ["string", "long"]])),
    ]:
        yield from [(key, value)] * n
    # The serializers write a value of this schema without its length.
    yield NULL, p.avro("bytes", "bytes", value=b"\x08raw\xff")
    yield key, NULL


def evolution(p):
    """The versions of two subjects alternate. delete_versions deletes them later."""
    for subject in "order", "karapace-order":
        versions = [p.avro(subject, schema | {"doc": subject}) for schema in VERSIONS]
        yield from [(NULL, value) for value in versions] * 3


def delete_versions(client):
    for subject in "order", "karapace-order":
        client.set_compatibility(subject, "NONE")
        client.delete_version(subject, 1)
        client.delete_version(subject, 2)
        client.delete_subject(subject)


def protobuf(p):
    for subject in "text", "base64", "karapace-source":
        counts = {"Scalars": 25, "Tree": 10, "WellKnown": 20, "Tree.Leaf": 2, "Tree.Branch.Twig": 2, "Tree.Branch.Bud": 1, "Labeled": 2}
        counts["Labeled.Label"] = 2  # Python counts the entry of the map before it in message indexes, unlike Java
        for name, n in counts.items():
            yield from [(p.proto(subject, "shop.all.Tree.Leaf"), p.proto(subject, "shop.all." + name))] * n
        yield from [(NULL, p.proto(subject + "-legacy", "shop.legacy.Legacy"))] * 5


def json_schema(p):
    yield from [(raw(b"k"), p.json("event")), (p.json("karapace-event"), p.json("event"))] * 15


def guids(p):
    for conf in IN_HEADER, GUID_PREFIX:
        # Python's reader rejects Avro of less than 6 bytes, even if the ID is in a header.
        key = p.avro("guid-key", record("Padded", first=["null", "int"], time=logical("fixed", "uuid", name="ID", size=16)), conf=conf)
        for value in [
            p.avro("logical", LOGICAL, conf=conf),
            p.avro("guid-customer", record("Visit", address="geo.Address", ratio="double"), GEO, conf),
            *(p.proto("text", "shop.all." + name, conf) for name in ("Scalars", "Tree.Branch.Twig", "Tree.Branch.Bud")),
            p.json("event", conf),
        ]:
            yield from [(key, value), (raw(b"k"), value)] * 3
        yield key, NULL


def mixed(p):
    good, tree = p.avro("logical", LOGICAL), p.proto("text", "shop.all.Tree.Leaf")
    unknown = Part(lambda ctx: b"\0" + (9999).to_bytes(4, "big") + good.write(ctx)[5:], good.read)
    truncated = Part(lambda ctx: good.write(ctx)[:40], good.read)
    # The field has a length of 9 bytes, but only one follows.
    truncated_proto = Part(lambda ctx: tree.write(ctx) + b"\x0a\x09x", tree.read)
    for other in [
        raw(b'{"id": 9007199254740993,\n "tags": ["a"]}'), raw(b"42"), raw(b'say "hello"\nagain'), raw(b'{"cut":'), raw(b""),
        raw(b"\xff\xfe binary"), NULL, unknown, truncated, truncated_proto,
    ]:
        yield from [(NULL, other), (good, other), (other, good)]


# Each topic has its records and its codec.
TOPICS = {
    "schemas.avro": (avro, "zstd"), "schemas.evolution": (evolution, "none"), "schemas.protobuf": (protobuf, "lz4"),
    "schemas.json": (json_schema, "gzip"), "schemas.guids": (guids, "snappy"), "schemas.mixed": (mixed, "none"),
}
