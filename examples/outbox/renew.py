"""Lets relay.py continue after its session has expired, or the cluster was restored. Stop all relays first.

Usage: renew.py [--restored] DATABASE HOST:PORT...      (see docs/servers/building.md)
"""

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

# The old session can append nothing more, and it kept the order. So its last event shows how far it got.
sent = max((e.value.get("outbox", 0) for e in log.read() if isinstance(e.value, dict)), default=0)
if not sent and log.length() and not any(e.index == 0 for e in log.read(limit=1)):
    sys.exit(
        "the list was trimmed, and has no event of the outbox; ask its consumers for the last id, "
        "and run: UPDATE relay SET session = NULL, sent = ID"
    )
# Only a restore takes events back. Otherwise this is the wrong list, and the right one would get them twice.
(marked,) = db.execute("SELECT sent FROM relay").fetchone()
if sent < marked and not restored:
    sys.exit(f"event {marked} was sent, but this list lacks it; check the addresses, or after a restore add --restored")
db.execute("UPDATE relay SET session = NULL, sent = ?", [sent])
print(f"the relay continues after event {sent}")
