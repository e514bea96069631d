"""Lets relay.py continue after its session has expired, or the cluster was restored. Stop all relays first.

Usage: renew.py [--restored] DATABASE HOST:PORT...      (see docs/servers/building.md)
"""

import json
import os
import sqlite3
import sys

from paxos_client import Client

restored = "--restored" in sys.argv
args = [arg for arg in sys.argv[1:] if arg != "--restored"]
if len(args) < 2 or not os.path.isfile(args[0]):
    sys.exit(__doc__)
db = sqlite3.connect(args[0], timeout=60, isolation_level=None)
log = Client(args[1:], token=os.environ.get("LIST_TOKEN"))

marked, source = db.execute("SELECT sent, source FROM relay").fetchone()

# The old session can append nothing more, and it kept the order. So its last event shows how far it got.
sent = 0
for value in (entry.value for entry in log.read()):
    if not (isinstance(value, dict) and "outbox" in value and value.get("source") == source):
        continue
    sent = max(sent, value["outbox"])
    # An event that is not marked must be the row with its id, or the relay would skip that row.
    if value["outbox"] > marked:
        row = db.execute("SELECT event FROM outbox WHERE id = ?", [value["outbox"]]).fetchone()
        if not row or json.loads(row[0]) != value["event"]:
            sys.exit(
                f"event {value['outbox']} of the list is not in this database, which may be a copy or an old backup; "
                "rename both tables, run schema.sql, and insert the events that the list lacks"
            )
if not sent and log.length() and not any(e.index == 0 for e in log.read(limit=1)):
    sys.exit(
        "the list was trimmed, and has no event of this outbox; ask its consumers for the last id, "
        "and run: UPDATE relay SET session = NULL, sent = ID"
    )
# Only a restore takes events back. Otherwise this is the wrong list, and the right one would get them twice.
if sent < marked and not restored:
    sys.exit(f"event {marked} was sent, but this list lacks it; check the addresses, or after a restore add --restored")
db.execute("UPDATE relay SET session = NULL, sent = ?", [sent])
print(f"the relay continues after event {sent}")
