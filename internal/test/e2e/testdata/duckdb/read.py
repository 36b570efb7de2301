"""Reads a file in a process that has DuckDB, and prints the number of rows."""

import importlib
import sys

duckdb = importlib.import_module("duckdb")
arrow = importlib.import_module("pyarrow.csv")


def count(reader: str, path: str) -> int:
    if reader == "duckdb":
        return len(duckdb.read_json(path).fetchall())
    if reader == "arrow":
        options = arrow.ReadOptions(column_names=["line"])
        return len(arrow.read_csv(path, options))
    with open(path, "rb") as file:
        return len(file.read(64 << 20).splitlines())


print(count(sys.argv[1], sys.argv[2]))
