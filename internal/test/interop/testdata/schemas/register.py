"""Produces a record of each type with Confluent's serializers and their defaults, and reads it with a new client."""

import importlib
import json
import os
import sys
import tempfile
from pathlib import Path
from typing import Any

from confluent_kafka import Consumer, Producer, TopicPartition
from confluent_kafka.schema_registry import Schema, SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroDeserializer, AvroSerializer
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.schema_registry.json_schema import JSONDeserializer, JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufDeserializer, ProtobufSerializer
from confluent_kafka.serialization import MessageField, SerializationContext
from grpc_tools import protoc

BROKERS = {"bootstrap.servers": os.environ["KAFKA_BOOTSTRAP_SERVERS"]}
ORDER = {"line": {"item": "tea"}}
LINE = {"type": "record", "name": "Line", "fields": [{"name": "item", "type": "string"}]}
PROTOS = {
    "shop/line.proto": 'syntax = "proto3"; package shop; message Line { string item = 1; optional int32 unit_price = 2; }',
    "order.proto": """syntax = "proto3"; package shop; import "shop/line.proto"; option java_package = "shop";
        message Order { Line line = 1; map<string, int32> by_name = 2 [json_name = "names"]; reserved 3; }""",
}


def new_client() -> Any:
    return SchemaRegistryClient({"url": os.environ["SCHEMA_REGISTRY_URL"]})


def avro(*more: dict[str, Any]) -> str:
    return json.dumps({"type": "record", "name": "Order", "fields": [{"name": "line", "type": LINE}, *more]})


def compile_order() -> Any:
    with tempfile.TemporaryDirectory() as temp:
        Path(temp, "shop").mkdir()
        for name, text in PROTOS.items():
            Path(temp, name).write_text(text)
        assert protoc.main(["protoc", f"-I{temp}", f"--python_out={temp}", *PROTOS]) == 0
        sys.path.append(temp)
        return importlib.import_module("order_pb2").Order


def round_trip(topic: str, value: Any, serializer: Any, deserializer: Any) -> None:
    context = SerializationContext(topic, MessageField.VALUE)
    producer = Producer(BROKERS)
    producer.produce(topic, serializer(value, context))
    assert producer.flush() == 0
    consumer = Consumer({**BROKERS, "group.id": topic})
    consumer.assign([TopicPartition(topic, 0, 0)])
    record = consumer.poll()
    assert record is not None and deserializer(record.value(), context) == value
    consumer.close()


def check_evolution() -> None:
    client = new_client()
    needs_more = Schema(avro({"name": "count", "type": "int"}))
    assert not client.test_compatibility("avro-value", needs_more)
    try:
        client.register_schema("avro-value", needs_more)
        raise AssertionError("an incompatible schema was registered")
    except SchemaRegistryError as refusal:
        assert refusal.error_code == 409, refusal
    client.register_schema("avro-value", Schema(avro({"name": "count", "type": "int", "default": 1})))
    client.set_compatibility("avro-value", "NONE")
    client.register_schema("avro-value", Schema('"string"'))
    assert client.delete_version("avro-value", 3) == 3
    assert client.get_versions("avro-value") == [1, 2]


def check_text_has_same_id() -> None:
    client = new_client()
    sent = client.get_latest_version("protobuf-value")
    assert [reference.subject for reference in sent.schema.references] == ["shop/line.proto"]
    text = Schema(PROTOS["order.proto"], "PROTOBUF", sent.schema.references)
    assert client.register_schema("text", text) == sent.schema_id


def main() -> None:
    order = compile_order()
    json_schema = json.dumps({"title": "Order", "type": "object", "properties": {"line": {"type": "object"}}})
    round_trip("avro", ORDER, AvroSerializer(new_client(), avro()), AvroDeserializer(new_client()))
    deserializer = ProtobufDeserializer(order, None, new_client())
    round_trip("protobuf", order(**ORDER), ProtobufSerializer(order, new_client()), deserializer)
    round_trip("json", ORDER, JSONSerializer(json_schema, new_client()), JSONDeserializer(None, None, new_client()))
    check_evolution()
    check_text_has_same_id()


main()
