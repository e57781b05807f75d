#!/usr/bin/python3
"""Logs each stall of the machine above 200 ms as a line `FROM TO` (ms of CLOCK_MONOTONIC).

Exits with the process that started it."""
import os
import time

owner = os.getppid()
last = time.monotonic_ns()
while os.getppid() == owner:
    time.sleep(0.02)
    now = time.monotonic_ns()
    if now - last > 200e6:
        print(last / 1e6, now / 1e6, flush=True)
    last = now
