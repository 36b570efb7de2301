"""A stand-in for a schema registry: the REST API that clients use, and the records that a registry writes to _schemas.

It doesn't check compatibility, and has no contexts.
"""

import base64
import hashlib
import json
import re
import threading
import uuid
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from urllib.parse import parse_qs, unquote, urlsplit

import protos

USER_INFO = "ana:s3cret/+"

# The fields of a record's value, in their order.
CONFLUENT_FIELDS = "subject", "version", "id", "schemaType", "references", "schema", "deleted"
KARAPACE_FIELDS = "subject", "version", "id", "schema", "deleted", "references", "schemaType"


class NotFound(Exception):
    """Has the registry's error code and message."""


def compact(value):
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False)


class Registry:
    """Calls write(key, value) for each record of _schemas.

    Subjects that contain "karapace" are written as Karapace does it, and the others as Confluent's registry does.
    """

    def __init__(self, write):
        self.write = write
        self.ids = {}  # by GUID
        self.versions = {}  # by subject and version
        self.descriptors = {}  # by ID, what the client has sent for a Protobuf schema
        for _ in range(2):  # a registry finds the end of the topic with these
            self.append({"keytype": "NOOP", "magic": 0}, None)

    def append(self, key, value):
        if "karapace" in (key.get("subject") or ""):
            key["keytype"] = key.pop("keytype")  # it comes last
        self.write(compact(key).encode(), value and compact(value).encode())

    def store(self, subject, version, entry):
        """Stores a version, or deletes it permanently if entry is None."""
        if entry is None:
            del self.versions[subject, version]
        else:
            self.versions[subject, version] = entry
            fields = KARAPACE_FIELDS if "karapace" in subject else CONFLUENT_FIELDS
            entry = {name: entry[name] for name in fields if name in entry}
        self.append({"keytype": "SCHEMA", "subject": subject, "version": version, "magic": 1}, entry)

    def register(self, query, body, subject):
        entry = parse(subject, body)
        if not any(entry.items() <= known.items() for known in self.versions.values()):
            version = 1 + max((v for s, v in self.versions if s == subject), default=0)
            number = self.ids.setdefault(entry["guid"], len(self.ids) + 1)
            if entry.get("schemaType") == "PROTOBUF":
                self.descriptors[number] = body["schema"]
            self.store(subject, version, entry | {"version": version, "id": number, "deleted": False})
        return self.look_up({"format": "serialized"}, body, subject)

    def find(self, query, error, **fields):
        for entry in self.versions.values():
            if fields.items() <= entry.items():
                if query.get("format") == "serialized" and entry["id"] in self.descriptors:
                    return entry | {"schema": self.descriptors[entry["id"]]}
                return entry
        raise NotFound(*error)

    def look_up(self, query, body, subject):
        return self.find(query, (40403, "Schema not found"), **parse(subject, body))

    def by_id(self, query, _, number):
        return self.find(query, (40403, f"Schema {number} not found"), id=int(number))

    def by_guid(self, query, _, guid):
        return self.find(query, (40403, f"Schema {guid} not found"), guid=guid)

    def ids_by_guid(self, query, _, guid):
        return [{"context": ".", "id": self.ids[guid]}] if guid in self.ids else []

    def by_version(self, query, _, subject, version):
        live = {} if query.get("deleted") == "true" else {"deleted": False}
        return self.find(query, (40402, f"Version {version} not found."), subject=subject, version=int(version), **live)

    def latest(self, query: dict[str, str], _: object, subject: str) -> dict[str, object]:
        live = [v for (s, v), entry in self.versions.items() if s == subject and not entry["deleted"]]
        return self.find(query, (40401, f"Subject '{subject}' not found."), subject=subject, version=max(live, default=0))

    def delete_version(self, query, _, subject, version):
        entry = self.versions[subject, int(version)]
        self.store(subject, int(version), None if query.get("permanent") == "true" else entry | {"deleted": True})
        return int(version)

    def delete_subject(self, query, _, subject):
        versions = [v for s, v in self.versions if s == subject]
        for version in versions:
            self.versions[subject, version]["deleted"] = True
        self.append({"keytype": "DELETE_SUBJECT", "subject": subject, "magic": 0}, {"subject": subject, "version": max(versions)})
        return versions

    def configure(self, query, body, subject):
        self.append({"keytype": "CONFIG", "subject": subject, "magic": 0}, {"compatibilityLevel": body["compatibility"]})
        return body

    routes = [
        ("POST /subjects/([^/]+)/versions", register),
        ("POST /subjects/([^/]+)", look_up),
        (r"GET /schemas/ids/(\d+)", by_id),
        ("GET /schemas/guids/([^/]+)", by_guid),
        ("GET /schemas/guids/([^/]+)/ids", ids_by_guid),
        (r"GET /subjects/([^/]+)/versions/(\d+)", by_version),
        ("GET /subjects/([^/]+)/versions/latest", latest),
        (r"DELETE /subjects/([^/]+)/versions/(\d+)", delete_version),
        ("DELETE /subjects/([^/]+)", delete_subject),
        ("PUT /config(?:/([^/]+))?", configure),
    ]

    def answer(self, method, target, body):
        url = urlsplit(target)
        query = {name: values[0].lower() for name, values in parse_qs(url.query).items()}
        for pattern, route in self.routes:
            if match := re.fullmatch(pattern, f"{method} {url.path}"):
                return route(self, query, body and json.loads(body), *(g and unquote(g) for g in match.groups()))
        raise NotFound(404, "HTTP 404 Not Found")

    def serve(self):
        """Serves on a free port until the program ends, and returns the URL."""
        server = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
        server.registry = self
        threading.Thread(target=server.serve_forever, daemon=True).start()
        return f"http://127.0.0.1:{server.server_port}"


def parse(subject, body):
    """Returns what the registry stores of a request."""
    kind, references = body.get("schemaType", "AVRO"), body.get("references") or []
    text = protos.stored_text(subject, body["schema"]) if kind == "PROTOBUF" else compact(json.loads(body["schema"]))
    if kind == "AVRO":
        text = re.sub(r'\{"type":("\w+")\}', r"\1", text)  # Avro's library prints a primitive type in its short form
    # The GUID is a checksum, so the topic doesn't need to have it.
    digest = hashlib.md5(text.encode())
    for r in references:
        digest.update(r["name"].encode() + r["subject"].encode() + r["version"].to_bytes(4, "big"))
    entry = {"subject": subject, "guid": str(uuid.UUID(bytes=digest.digest())), "schema": text}
    if kind != "AVRO":
        entry["schemaType"] = kind
    if references:
        entry["references"] = [{name: r[name] for name in ("name", "subject", "version")} for r in references]
    return entry


class Handler(BaseHTTPRequestHandler):
    def respond(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        if self.headers.get("Authorization") != "Basic " + base64.b64encode(USER_INFO.encode()).decode():
            status, answer = 401, {"error_code": 401, "message": "Unauthorized"}
        else:
            try:
                status, answer = 200, self.server.registry.answer(self.command, self.path, body)
            except NotFound as e:
                status, answer = 404, {"error_code": e.args[0], "message": e.args[1]}
        self.send_response(status)
        self.send_header("Content-Type", "application/vnd.schemaregistry.v1+json")
        self.end_headers()
        self.wfile.write(compact(answer).encode())

    do_GET = do_POST = do_PUT = do_DELETE = respond

    def log_message(self, *args):
        pass
