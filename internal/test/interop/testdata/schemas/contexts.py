"""A stand-in for what only Confluent's registry has: contexts with their own IDs, aliases and associations."""

import json
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any
from urllib.parse import parse_qsl, unquote, urlsplit

Fields = dict[str, Any]


def split(subject: str) -> tuple[str, str]:
    """Returns the prefix of a subject's context, and its name."""
    end = subject.index(":", 1) + 1 if subject.startswith(":.") else 0
    return subject[:end], subject[end:]


class Registry:
    """Each subject has one version."""

    def __init__(self) -> None:
        self.versions: dict[str, Fields] = {}
        self.aliases: dict[str, str] = {}
        self.associations: list[Fields] = []
        self.records: list[str] = []  # of _schemas, as lines for write.jsonl
        self.requests = 0

    def append(self, kind: str, key: Fields, value: Fields | None) -> None:
        self.records.append(json.dumps({"key": json.dumps({"keytype": kind} | key), "value": value and json.dumps(value)}))

    def register(self, subject: str, text: str, references: list[Fields]) -> None:
        number = 1 + sum(split(other)[0] == split(subject)[0] for other in self.versions)
        key = {"subject": subject, "version": 1}
        self.versions[subject] = key | {"id": number, "schema": text, "references": references}
        self.append("SCHEMA", key, self.versions[subject])

    def alias(self, subject: str, target: str) -> None:
        self.aliases[subject] = target
        self.append("CONFIG", {"subject": subject}, {"subject": subject, "alias": target})

    def associate(self, topic: str, field: str, subject: str, deleted: bool = False) -> None:
        key = {"tenant": "default", "resourceName": topic, "resourceNamespace": "east", "resourceType": "topic",
               "associationType": field, "subject": subject}
        self.append("ASSOC", key, key | {"lifecycle": "WEAK"})
        if deleted:
            self.append("ASSOC", key, None)
        else:
            self.associations.append(key)

    def matching(self, subject: str) -> list[Fields]:
        """A subject without a context is looked for in the default one, and then in the others."""
        context, name = split(self.aliases.get(subject, subject))
        others = sorted(s for s in self.versions if split(s)[1] == name and not context)
        return [self.versions[s] for s in [context + name, *others] if s in self.versions]

    def by_id(self, number: int, subject: str) -> Fields | None:
        candidates = self.matching(subject)
        if not split(self.aliases.get(subject, subject))[0]:
            candidates += [v for s, v in self.versions.items() if not split(s)[0]]
        return next((v for v in candidates if v["id"] == number), None)

    def answer(self, path: list[str], query: dict[str, str]) -> object:
        self.requests += 1
        match path:
            case ["schemas", "ids", number]:
                return self.by_id(int(number), query.get("subject", ""))
            case ["schemas", "ids", number, "versions"]:
                found = self.by_id(int(number), query.get("subject", ""))
                return found and [{"subject": found["subject"], "version": 1}]
            case ["subjects", subject, "versions", _]:
                return next(iter(self.matching(subject)), None)
            case ["config", subject] if subject in self.aliases:
                return {"alias": self.aliases[subject]}
            case ["associations", "resources", "-", topic]:
                fields = [query["associationType"]] if "associationType" in query else ["key", "value"]
                return [a for a in self.associations if a["resourceName"] == topic and a["associationType"] in fields]
        return None

    def serve(self) -> str:
        """Serves on a free port until the program ends, and returns the URL."""
        registry = self

        class Handler(BaseHTTPRequestHandler):
            def do_GET(self) -> None:
                url = urlsplit(self.path)
                answer = registry.answer([unquote(part) for part in url.path.split("/")[1:]], dict(parse_qsl(url.query)))
                self.send_response(404 if answer is None else 200)
                self.end_headers()
                self.wfile.write(json.dumps({"error_code": 40401, "message": "not found"} if answer is None else answer).encode())

            def log_message(self, *_: object) -> None:
                pass

        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"http://127.0.0.1:{server.server_port}"
