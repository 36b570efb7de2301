"""member.py EVENTS NAME TOPICS KEY=VALUE... is like Member.java, with librdkafka."""

import os
import signal
import sys
import threading
from collections.abc import Callable

from confluent_kafka import Consumer, KafkaException, Message, TopicPartition

path, name, topics, *settings = sys.argv[1:]
events = os.open(path, os.O_WRONLY | os.O_APPEND)


def note(what: str, topic: str | None, partition: int | None, offset: int | None) -> None:
    os.write(events, f"{name} {what} {topic}-{partition} {offset}\n".encode())


def noting(what: str) -> Callable[[Consumer, list[TopicPartition]], None]:
    def callback(_: Consumer, partitions: list[TopicPartition]) -> None:
        for p in partitions:
            note(what, p.topic, p.partition, 0)

    return callback


def commit(consumer: Consumer) -> bool:
    try:
        partitions = consumer.commit(asynchronous=False)
    except KafkaException as e:
        print(e, file=sys.stderr)
        return False
    for p in partitions:
        if p.error is None and p.offset >= 0:
            note("committed", p.topic, p.partition, p.offset)
    return True


def process(record: Message) -> int:
    """Returns the number of records that were read."""
    error = record.error()
    if error is None:
        note("read", record.topic(), record.partition(), record.offset())
        return 1
    if error.fatal():
        sys.exit(str(error))
    print(error, file=sys.stderr)
    return 0


def main() -> None:
    stopped = threading.Event()
    signal.signal(signal.SIGTERM, lambda *_: stopped.set())
    consumer = Consumer(dict(setting.split("=", 1) for setting in settings))
    consumer.subscribe([topics], on_assign=noting("assigned"), on_revoke=noting("revoked"), on_lost=noting("lost"))
    uncommitted = 0
    while not stopped.is_set():
        # A callback can come amid the records that one call of consume collects, so this takes one at a time.
        record = consumer.poll(0 if uncommitted else 0.1)
        if record is not None:
            uncommitted += process(record)
        if uncommitted and (record is None or uncommitted >= 100) and commit(consumer):
            uncommitted = 0
    consumer.close()


main()
