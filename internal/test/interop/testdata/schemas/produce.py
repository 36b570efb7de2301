"""produce.py BROKER writes records with Confluent's serializers, and reads them back with its deserializers.

It prints one line of JSON with the URL of its registry, and with what klogfs must show for each record. Then it answers
each of these commands on standard input with a line of JSON. The registry stops at the end of the input.

    register FIELD            registers a schema with this field, and writes a record with it to schemas.late
    read TOPIC OFFSET         reads as many records as it has written to a topic, with the same deserializers
    delete SUBJECT VERSION    deletes a version permanently
    served BROKER URL         reads all topics again from another broker, with new clients of another registry
"""

import json
import sys

from confluent_kafka import Consumer, KafkaException, Producer, TopicPartition
from confluent_kafka.admin import AdminClient, NewTopic
from confluent_kafka.schema_registry import SchemaRegistryClient
from confluent_kafka.schema_registry.error import SchemaRegistryError
from confluent_kafka.serialization import SerializationContext, SerializationError

import cases
import expected
from registry import USER_INFO, Registry

BROKER = {"bootstrap.servers": sys.argv[1]}
LATE_TOPIC = "schemas.late"
TIMEOUT = 120
USER, PASSWORD = USER_INFO.split(":")
LOGIN = {"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": "PLAIN", "sasl.username": USER, "sasl.password": PASSWORD}


def create_topics():
    admin = AdminClient(BROKER)
    topics = [NewTopic(name, 1, 1) for name in [*cases.TOPICS, LATE_TOPIC]]
    for created in admin.create_topics([NewTopic("_schemas", 1, 1, config={"cleanup.policy": "compact"}), *topics]).values():
        created.result()


def new_producer(codec):
    return Producer(BROKER | {"compression.type": codec, "enable.idempotence": True})


def produce(producer, topic, records):
    """Sends keys, values and headers, and returns the first offset."""
    reports = []
    for key, value, headers in records:
        producer.produce(topic, value, key, headers=headers, on_delivery=lambda error, m: reports.append(error or m.offset()))
    if producer.flush(TIMEOUT) or not all(isinstance(report, int) for report in reports):
        raise KafkaException(f"produce to {topic}: {reports}")
    return reports[0]


def serialize(topic, key, value):
    headers = []
    return key.write(SerializationContext(topic, "key", headers)), value.write(SerializationContext(topic, "value", headers)), headers


def describe(m, key, value):
    """Returns the line of decoded.jsonl, and "decoded" in records.jsonl. The text of an error is left open."""
    decoded, error = {}, {}
    for name, part, data in ("key", key, m.key()), ("value", value, m.value()):
        try:
            line = part.read(data, SerializationContext(m.topic(), name, m.headers())) if part.read else expected.plain(data)
            decoded[name] = line
        except (SchemaRegistryError, SerializationError, EOFError):
            if m.topic() != "schemas.mixed":
                raise
            line, error = {"base64": expected.b64(data), "error": "…"}, {"error": "…"}
    return {"line": line, "decoded": decoded | error if key.read or value.read else None}


def round_trip(producer, consumer, topic, records):
    return read(consumer, topic, produce(producer, topic, [serialize(topic, *parts) for parts in records]), records)


def read(consumer: Consumer, topic: str, offset: int, records: list[tuple[cases.Part, cases.Part]]) -> list[dict[str, object]]:
    consumer.assign([TopicPartition(topic, 0, offset)])
    received = consumer.consume(len(records), TIMEOUT)
    if errors := [m.error() for m in received if m.error()]:
        raise KafkaException(errors[0])
    return [describe(m, *parts) for m, parts in zip(received, records, strict=True)]


def read_served(broker: str, url: str) -> dict[str, object]:
    """Serializers also find their schemas there, unless these were deleted. Returns the records, and the error for a new schema."""
    parts = cases.Parts(lambda: SchemaRegistryClient({"url": url, "basic.auth.user.info": USER_INFO}))
    consumer = Consumer({"bootstrap.servers": broker, "group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10} | LOGIN)
    topics = {}
    for topic, (make, _) in cases.TOPICS.items():
        records = list(make(parts))
        topics[topic] = read(consumer, topic, 0, records)
        if topic != "schemas.evolution":
            for key, value in records:
                serialize(topic, key, value)
    consumer.close()
    try:
        serialize(LATE_TOPIC, cases.NULL, parts.avro("primitive", cases.record("New", id="long")))
    except SchemaRegistryError as e:
        return {"topics": topics, "refusal": str(e)}
    raise SystemExit("a new schema was taken")


def main():
    create_topics()
    # A producer needs some time to get its ID, so all of them start now.
    producer, producers = new_producer("none"), {topic: new_producer(codec) for topic, (_, codec) in cases.TOPICS.items()}
    url = Registry(lambda key, value: produce(producer, "_schemas", [(key, value, None)])).serve()
    parts = cases.Parts(lambda: SchemaRegistryClient({"url": url, "basic.auth.user.info": USER_INFO}))
    parts.client.set_compatibility(level="BACKWARD")
    consumer = Consumer(BROKER | {"group.id": "unused", "enable.auto.commit": False, "fetch.wait.max.ms": 10})
    written, topics = {}, {}
    for topic, (records, _) in cases.TOPICS.items():
        written[topic] = list(records(parts))
        topics[topic] = round_trip(producers[topic], consumer, topic, written[topic])
    cases.delete_versions(parts.client)
    print(json.dumps({"url": url, "userInfo": USER_INFO, "topics": topics}), flush=True)

    for line in sys.stdin:
        match line.split():
            case ["register", field]:
                value = parts.avro("late", cases.record("Late", **{field: "long"}))
                print(json.dumps(round_trip(producer, consumer, LATE_TOPIC, [(cases.NULL, value)])[0]), flush=True)
            case ["read", topic, offset]:
                print(json.dumps(read(consumer, topic, int(offset), written[topic])), flush=True)
            case ["delete", subject, version]:
                print(parts.client.delete_version(subject, int(version), permanent=True), flush=True)
            case ["served", broker, url]:
                print(json.dumps(read_served(broker, url)), flush=True)
            case _:
                raise SystemExit(f"unknown command: {line}")
    consumer.close()


main()
