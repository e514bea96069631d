"""The client of the list servers: exactly-once appends, reads and watches, whichever server fails.

    with Client(["n1:5000", "n2:5000", "n3:5000"]) as log:
        index = log.append({"user": "ada"})
        for entry in log.watch(start=index):
            print(entry.index, entry.value)

AsyncClient has the same calls for asyncio.
"""

from ._async_client import AsyncClient
from ._client import Client
from ._errors import ConditionFailed, Error, IndexLost, NotDone, OtherCluster, OutcomeUnknown, Trimmed
from ._reader import Entry

__all__ = [
    "AsyncClient",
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
