"""Compiles the files in proto/ with protoc, and prints them as a registry stores them."""

import base64
import importlib
import tempfile
from pathlib import Path

from google.protobuf import descriptor_pool, message_factory
from google.protobuf.descriptor_pb2 import FieldDescriptorProto, FileDescriptorProto, FileDescriptorSet
from grpc_tools import protoc

SOURCES = Path(__file__).parent / "proto"

# The modules with the files that any schema can import without a reference.
BUILT_IN = ["confluent_kafka.schema_registry.confluent.type.decimal_pb2", "google.type.date_pb2"] + [
    f"google.protobuf.{name}_pb2" for name in ("any", "duration", "empty", "field_mask", "struct", "timestamp", "wrappers")
]


def compile_sources():
    known = [FileDescriptorProto.FromString(importlib.import_module(name).DESCRIPTOR.serialized_pb) for name in BUILT_IN]
    names = sorted(str(path.relative_to(SOURCES)) for path in SOURCES.rglob("*.proto"))
    with tempfile.TemporaryDirectory() as temp:
        Path(temp, "in").write_bytes(FileDescriptorSet(file=known).SerializeToString())
        if protoc.main(["protoc", f"-I{SOURCES}", f"--descriptor_set_in={temp}/in", f"-o{temp}/out", *names]) != 0:
            raise SystemExit("protoc has failed")
        for file in FileDescriptorSet.FromString(Path(temp, "out").read_bytes()).file:
            descriptor_pool.Default().AddSerializedFile(file.SerializeToString())


compile_sources()


def message(name):
    """Returns the class of a message."""
    return message_factory.GetMessageClass(descriptor_pool.Default().FindMessageTypeByName(name))


def stored_text(subject, encoded):
    """Returns what the registry stores if a client sends a descriptor in base64. The name of the subject selects the form."""
    file = FileDescriptorProto.FromString(base64.b64decode(encoded))
    if "base64" in subject:
        return encoded
    if "source" in subject:  # as if a person had registered the file
        return (SOURCES / file.name).read_text()
    lines = [f'syntax = "{file.syntax or "proto2"}";', f"package {file.package};", ""]
    lines += [f'import "{name}";' for name in file.dependency] + [""] * bool(file.dependency)
    return "\n".join(lines + type_lines(file, file.message_type, file.enum_type)) + "\n"


# The functions below print a descriptor as Confluent's registry does: types have their full names. As in its releases
# until 2024, a map is a repeated message with the option map_entry.


def block(head, lines):
    return [head + " {"] + ["  " + line for line in lines] + ["}"]


def type_lines(file, messages, enums):
    lines = [line for m in messages for line in block("message " + m.name, message_lines(file, m))]
    return lines + [line for e in enums for line in block("enum " + e.name, [f"{v.name} = {v.number};" for v in e.value])]


def message_lines(file, m):
    lines, oneofs = ["option map_entry = true;"] * m.options.map_entry, {}
    for f in m.field:
        kind = f.type_name or FieldDescriptorProto.Type.Name(f.type).removeprefix("TYPE_").lower()
        text = f"{kind} {f.name} = {f.number}" + f" [default = {f.default_value}]" * f.HasField("default_value") + ";"
        if f.HasField("oneof_index") and not f.proto3_optional:
            oneofs.setdefault(m.oneof_decl[f.oneof_index].name, []).append(text)
        elif file.syntax != "proto3" or f.proto3_optional or f.label == f.LABEL_REPEATED:
            lines.append(FieldDescriptorProto.Label.Name(f.label).removeprefix("LABEL_").lower() + " " + text)
        else:
            lines.append(text)
    for name, fields in oneofs.items():
        lines += block("oneof " + name, fields)
    return lines + type_lines(file, m.nested_type, m.enum_type)
