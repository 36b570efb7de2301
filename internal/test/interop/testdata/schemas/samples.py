"""samples.py DIR writes the samples for the documentation, in the format of write.jsonl."""

import base64
import json
import sys
from datetime import datetime
from decimal import Decimal
from pathlib import Path

from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.avro import AvroSerializer
from confluent_kafka.schema_registry.json_schema import JSONSerializer
from confluent_kafka.schema_registry.protobuf import ProtobufSerializer
from confluent_kafka.serialization import SerializationContext, StringSerializer

import protos
from registry import USER_INFO, Registry, compact

Shipment = protos.message("shop.Shipment")
PAYMENT_KEY = {"type": "record", "name": "PaymentKey", "namespace": "shop", "fields": [{"name": "id", "type": "long"}]}
PAYMENT = {"type": "record", "name": "Payment", "namespace": "shop", "fields": [
    {"name": "id", "type": "long"},
    {"name": "customer", "type": "string"},
    {"name": "amount", "type": {"type": "bytes", "logicalType": "decimal", "precision": 9, "scale": 2}},
    {"name": "status", "type": {"type": "enum", "name": "Status", "symbols": ["PAID", "DECLINED", "REFUNDED"]}},
    {"name": "time", "type": {"type": "long", "logicalType": "timestamp-millis"}},
    {"name": "reason", "type": ["null", "string"], "default": None},
]}
REVIEW = {"title": "Review", "type": "object", "required": ["customer", "sku", "stars"], "properties": {
    "customer": {"type": "string"}, "sku": {"type": "string"}, "stars": {"type": "integer"}, "text": {"type": "string"},
}}


def at(time):
    return datetime.fromisoformat(f"2026-12-17T{time}+00:00")


def payments():
    for number, customer, amount, status, time, reason in [
        (1001, "anna", "12.50", "PAID", "14:00:00.123", None),
        (1002, "zoe", "249.00", "DECLINED", "14:01:30.000", "card expired"),
        (1003, "zoe", "249.00", "PAID", "14:03:12.480", None),
        (1004, "omar", "7.95", "PAID", "14:20:45.007", None),
        (1005, "anna", "80.10", "DECLINED", "15:02:09.950", "limit exceeded"),
        (1006, "omar", "7.95", "REFUNDED", "15:30:00.000", "damaged"),
    ]:
        yield {"id": number}, dict(id=number, customer=customer, amount=Decimal(amount), status=status, time=at(time), reason=reason)


def shipments():
    for number, customer, carrier, items, time in [
        (1001, "anna", "POST", {"tea": 2, "rice": 1}, "16:00:00"),
        (1003, "zoe", "COURIER", {"kettle": 1}, "16:10:00"),
        (1004, "omar", "PICKUP", {"tea": 1}, "16:45:00"),
    ]:
        items = [{"sku": sku, "qty": qty} for sku, qty in items.items()]
        yield customer, Shipment(payment_id=number, customer=customer, carrier=carrier, items=items, shipped_at=at(time))


def reviews():
    yield "anna", {"customer": "anna", "sku": "tea", "stars": 5}
    yield "zoe", {"customer": "zoe", "sku": "kettle", "stars": 4, "text": "a bit loud"}
    yield "omar", {"customer": "omar", "sku": "tea", "stars": 1, "text": "the box was damaged"}


def field(data):
    if data is None:
        return None
    return {"base64": base64.b64encode(data).decode()} if data.startswith(b"\0") else data.decode()


def main(directory):
    files = {}

    def write(topic, key, value):
        files.setdefault(topic, []).append(compact({"key": field(key), "value": field(value)}) + "\n")

    url = Registry(lambda key, value: write("_schemas", key, value)).serve()
    client = SchemaRegistryClient({"url": url, "basic.auth.user.info": USER_INFO})
    for topic, keys, values, records in [
        ("payments", AvroSerializer(client, json.dumps(PAYMENT_KEY)), AvroSerializer(client, json.dumps(PAYMENT)), payments()),
        ("shipments", StringSerializer(), ProtobufSerializer(Shipment, client), shipments()),
        ("reviews", StringSerializer(), JSONSerializer(json.dumps(REVIEW), client), reviews()),
    ]:
        for key, value in records:
            write(topic, keys(key, SerializationContext(topic, "key")), values(value, SerializationContext(topic, "value")))
    for topic, lines in files.items():
        Path(directory, topic + ".jsonl").write_text("".join(lines))


main(sys.argv[1])
