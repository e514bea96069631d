"""Lets relay.py continue after its session has expired, or the cluster was restored. Stop all relays first.

Usage: renew.py DATABASE HOST:PORT...      (see docs/servers/building.md)
"""

import os
import sqlite3
import sys

from paxos_client import Client

if len(sys.argv) < 3 or not os.path.isfile(sys.argv[1]):
    sys.exit(__doc__)
db = sqlite3.connect(sys.argv[1], timeout=60, isolation_level=None)
log = Client(sys.argv[2:], token=os.environ.get("LIST_TOKEN"))

# The old session can append nothing more, and it kept the order. So its last event shows how far it got.
sent = max((e.value.get("outbox", 0) for e in log.read() if isinstance(e.value, dict)), default=0)
if not sent and log.length() and not any(e.index == 0 for e in log.read(limit=1)):
    sys.exit(
        "the list was trimmed, and has no event of the outbox; ask its consumers for the last id, "
        "and run: UPDATE relay SET session = NULL, sent = ID"
    )
db.execute("UPDATE relay SET session = NULL, sent = ?", [sent])
print(f"the relay continues after event {sent}")
