"""The client of the list servers: exactly-once appends, reads and watches, whichever server fails.

    with Client(["n1:5000", "n2:5000", "n3:5000"]) as log:
        index = log.append({"user": "ada"})
        for entry in log.watch(start=index):
            print(entry.index, entry.value)
"""

from ._client import Client, Entry
from ._errors import ConditionFailed, Error, IndexLost, NotDone, OtherCluster, OutcomeUnknown, Trimmed

__all__ = [
    "Client",
    "ConditionFailed",
    "Entry",
    "Error",
    "IndexLost",
    "NotDone",
    "OtherCluster",
    "OutcomeUnknown",
    "Trimmed",
]
