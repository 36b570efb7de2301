"""Reads the lines of a file with a dataframe library: frames.py LIBRARY FILE."""
import sys
import zlib

library, name = sys.argv[1:]
if library == "numpy":
    import numpy

    print(zlib.crc32(numpy.fromfile(name, dtype="u1").tobytes()))
elif library == "pandas":
    import pandas

    lines = pandas.read_csv(name, sep="\x01", header=None, quoting=3, memory_map=True)[0]
    print(len(lines), lines.iloc[-1])
elif library == "polars":
    import polars

    print(polars.scan_csv(name, separator="\x01", has_header=False, quote_char=None).select(polars.len()).collect().item())
elif library == "arrow":
    from pyarrow import csv

    table = csv.read_csv(name, parse_options=csv.ParseOptions(delimiter="\x01", quote_char=False))
    print(table.num_rows, table[0][-1])
else:
    sys.exit(f"unknown library {library}")
