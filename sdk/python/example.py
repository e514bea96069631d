"""Appends a value, and follows the list up to it. Usage: example.py HOST:PORT..."""

import sys

from paxos_client import Client

with Client(sys.argv[1:]) as log:
    index = log.append({"user": "ada"})  # once, whichever server dies
    for entry in log.watch(start=index):  # resumes elsewhere, never skips
        print(entry.index, entry.value)
        break
