"""Appends the events of an SQLite outbox to the list, each once and in order, even if it is killed.

Usage: relay.py DATABASE HOST:PORT...      (see docs/servers/building.md)
"""

import json
import os
import sqlite3
import sys
import time

from paxos_client import Client

if len(sys.argv) < 3 or not os.path.isfile(sys.argv[1]):
    sys.exit(__doc__)
db = sqlite3.connect(sys.argv[1], timeout=60, isolation_level=None)  # each statement is a transaction
log = Client(sys.argv[2:], token=os.environ.get("LIST_TOKEN"))

# The session is saved before anything is sent in it.
if db.execute("SELECT session FROM relay").fetchone() == (None,):
    db.execute("UPDATE relay SET session = ? WHERE session IS NULL", [log.open_session()])

while True:
    session, sent, source = db.execute("SELECT session, sent, source FROM relay").fetchone()
    rows = db.execute("SELECT id, event FROM outbox WHERE id > ? ORDER BY id LIMIT 100", [sent]).fetchall()
    if not rows:
        time.sleep(0.05)
        continue
    values = [{"source": source, "outbox": number, "event": json.loads(event)} for number, event in rows]
    advanced = log.append_in(session, values)
    # After a crash here, the same events get the same numbers. The condition keeps a second relay from going back.
    db.execute("UPDATE relay SET session = ?, sent = ? WHERE session = ?", [advanced, rows[-1][0], session])
