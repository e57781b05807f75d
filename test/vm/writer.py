"""Appends to a file and waits until that is on the disk: writer.py FILE [FLAG]

Writes once, or five times a second until the file FLAG, which it creates, is removed. Prints the start and end of each write
in ms. One process does all writes, because starting a program takes longer than a write on an emulated host.
"""
import os
import sys
import time


def write(path):
    began = time.time()
    file = os.open(path, os.O_WRONLY | os.O_APPEND | os.O_CREAT)
    os.write(file, b"written\n")
    os.fsync(file)
    os.close(file)
    print(round(began * 1000), round(time.time() * 1000))


path, *flags = sys.argv[1:]
write(path)
for flag in flags:
    open(flag, "w").close()
    while os.path.exists(flag):
        time.sleep(0.2)
        write(path)
