"""Reads with librdkafka. readers_test.go describes the requests and results."""
import json
import sys
import time
from typing import Any

from confluent_kafka import OFFSET_BEGINNING, OFFSET_STORED, Consumer, KafkaError, KafkaException, TopicPartition

Json = dict[str, Any]


def text(data: bytes | None) -> str | None:
    return None if data is None else data.decode()


def record(message: Any) -> Json:
    return {
        "offset": message.offset(),
        "timestamp": message.timestamp()[1],
        "key": text(message.key()),
        "value": text(message.value()),
        "headers": [[name, text(value)] for name, value in message.headers() or []],
    }


def starts(consumer: Any, request: Json) -> list[Any]:
    offset = {"start": OFFSET_BEGINNING, "group": OFFSET_STORED, "time": request["time"]}
    parts = [TopicPartition(p["topic"], p["partition"], offset.get(request["from"], p["offset"])) for p in request["parts"]]
    if request["from"] == "time":
        return list(consumer.offsets_for_times(parts, request["seconds"]))
    return parts


def read(consumer: Any, request: Json) -> list[Json]:
    last = {(p["topic"], p["partition"]): p["last"] for p in request["parts"]}
    results: dict[tuple[str, int], Json] = {name: {"records": []} for name in last}
    # With the leaders known, librdkafka doesn't pause before it looks up the offsets.
    consumer.list_topics(timeout=request["seconds"])
    assigned = []
    for start in starts(consumer, request):
        if request["from"] == "time" and start.offset < 0:
            results[start.topic, start.partition]["error"] = str(start.error or "no offset for that time")
        else:
            assigned.append(start)
    consumer.assign(assigned)
    unfinished = {(start.topic, start.partition) for start in assigned}
    deadline = time.monotonic() + request["seconds"]
    while unfinished and time.monotonic() < deadline:
        message = consumer.poll(0.1)
        if message is None:
            continue
        name, error = (message.topic(), message.partition()), message.error()
        if name not in results:
            raise KafkaException(error)
        if not error:
            results[name]["records"].append(record(message))
        elif error.code() != KafkaError._PARTITION_EOF:
            results[name]["error"] = error.str()
        if error or message.offset() >= last[name]:
            unfinished.discard(name)
    return list(results.values())


def answer(request: Json) -> list[Json]:
    consumer = Consumer({
        "bootstrap.servers": request["address"],
        "group.id": request["group"],
        "isolation.level": request["isolation"],
        "max.partition.fetch.bytes": request["maxBytes"],
        "enable.partition.eof": not request["follows"],
        "enable.auto.commit": False,
        "auto.offset.reset": "error",
        "check.crcs": True,
        "fetch.wait.max.ms": 20,
    })
    try:
        return read(consumer, request)
    except KafkaException as error:
        return [{"error": str(error)} for _ in request["parts"]]
    finally:
        consumer.close()


for line in sys.stdin:
    print(json.dumps(answer(json.loads(line))), flush=True)
