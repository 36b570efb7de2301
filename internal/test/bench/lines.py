#!/usr/bin/env python3
"""Prints the benchmark data: N orders, each a line with a JSON object of about 98 bytes.

usage: lines.py [N]     (default: 2,000,000)

The output is always the same, because the random generator has a fixed seed. It also depends
on the sequence of the random numbers, so don't change it: customer, sku, qty, price.
"""

import random
import sys

DEFAULT = 2_000_000
SEED = 7
FIRST_TS = 1_750_000_000_000  # milliseconds since 1970
TS_STEP = 37
PER_WRITE = 10_000  # lines


def order(i: int, rng: random.Random) -> str:
    customer = rng.randrange(100_000)
    sku = rng.randrange(10_000)
    qty = rng.randrange(1, 9)
    price = rng.random() * 500
    return (
        f'{{"order_id":{i},"customer":"c{customer:05d}","sku":"SKU-{sku:04d}",'
        f'"qty":{qty},"price":{price:.2f},"ts":{FIRST_TS + i * TS_STEP}}}\n'
    )


def main() -> None:
    count = int(sys.argv[1]) if len(sys.argv) > 1 else DEFAULT
    rng = random.Random(SEED)
    for first in range(0, count, PER_WRITE):
        last = min(first + PER_WRITE, count)
        sys.stdout.write("".join(order(i, rng) for i in range(first, last)))


if __name__ == "__main__":
    main()
