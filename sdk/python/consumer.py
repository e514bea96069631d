"""Prints each value up to a null, and continues there in its next run. Usage: consumer.py HOST:PORT..."""

import sys
from pathlib import Path

from paxos_client import Client

saved = Path("cursor")
draft = Path("cursor.new")
with Client(sys.argv[1:]) as log:
    for entry in log.watch("first", after=saved.read_text() if saved.exists() else None):
        print(entry.index, entry.value, flush=True)
        draft.write_text(entry.cursor)
        draft.replace(saved)  # in one step, in case the process is killed
        if entry.value is None:
            break
