"""Prints the results of three queries on a file of rows, with the library in the first argument."""
import sys

library, name = sys.argv[1:]
if library == "polars":
    import polars as pl

    rows = pl.read_ndjson(name, infer_schema_length=None, schema_overrides={"time": pl.Datetime("ms", "UTC")})
    value, trace = pl.col("value").struct, pl.col("headers").struct["trace"]
    for key, amount in rows.group_by("key").agg(value["amount"].sum()).sort("key").iter_rows():
        print(f"{key},{amount:.2f}")
    for hour, count in rows.group_by(pl.col("time").dt.hour()).len().sort("time").iter_rows():
        print(f"{hour},{count}")
    counts = rows.select(pl.col("value").null_count(), value["coupon"].count(), trace.count(), value["weight"].sum()).row(0)
    print(*counts, sep=",")
else:
    import pandas as pd

    frame = pd.read_json(name, lines=True, dtype=False, precise_float=True)
    values = pd.json_normalize(frame["value"])
    for key, amount in values["amount"].groupby(frame["key"]).sum().items():
        print(f"{key},{amount:.2f}")
    for hour, count in frame.groupby(pd.to_datetime(frame["time"]).dt.hour).size().items():
        print(f"{hour},{count}")
    traces = pd.json_normalize(frame["headers"])["trace"]
    print(frame["value"].isna().sum(), values["coupon"].count(), traces.count(), values["weight"].sum(), sep=",")
