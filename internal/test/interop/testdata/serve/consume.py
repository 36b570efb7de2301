"""Prints the records of partitions with kafka-python, as the broker's answers in the fixtures have them.

usage: consume.py ADDRESS ISOLATION TOPIC-PARTITION...
"""
import base64
import json
import sys

from kafka import KafkaConsumer, TopicPartition


def encode(data: bytes | None) -> str | None:
    return None if data is None else base64.b64encode(data).decode()


def main(address: str, isolation: str, *names: str) -> None:
    consumer = KafkaConsumer(bootstrap_servers=address, isolation_level=isolation, fetch_max_wait_ms=10)
    for name in names:
        topic, _, number = name.rpartition("-")
        partition = TopicPartition(topic, int(number))
        consumer.assign([partition])
        consumer.seek_to_beginning(partition)
        end = consumer.end_offsets([partition])[partition]
        while consumer.position(partition) < end:
            for record in consumer.poll(timeout_ms=100).get(partition, []):
                print(json.dumps({
                    "offset": record.offset, "timestamp": record.timestamp,
                    "key": encode(record.key), "value": encode(record.value),
                    "headers": [[key, encode(value)] for key, value in record.headers],
                }))
    consumer.close()


if __name__ == "__main__":
    main(*sys.argv[1:])
