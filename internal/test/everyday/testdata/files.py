"""Reads a file in one of the ways of Python's standard library: files.py WAY FILE."""
import filecmp
import mmap
import os
import shutil
import sys
import zipfile
import zlib

way, name = sys.argv[1:]
out = os.environ["OUT"]
if way == "size":
    print(os.path.getsize(name))
elif way == "compare":
    print(filecmp.cmp(name, os.environ["SAME"], shallow=False))
elif way == "map":
    print(zlib.crc32(mmap.mmap(os.open(name, os.O_RDONLY), 0, prot=mmap.PROT_READ)))
elif way == "end":
    with open(name, "rb") as file:
        print(file.seek(-1000, os.SEEK_END), file.read())
elif way == "copy":
    with open(shutil.copy2(name, out), "rb") as file:
        print(zlib.crc32(file.read()))
elif way == "zip":
    with zipfile.ZipFile(out, "w") as archive:
        archive.write(name)
        print(archive.infolist()[0].file_size, archive.infolist()[0].CRC)
else:
    sys.exit(f"unknown way {way}")
