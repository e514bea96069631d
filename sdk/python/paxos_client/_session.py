"""Sessions, and the text in which a program saves one: SESSION:NEXT@CLUSTER.FOUNDING."""

from __future__ import annotations

import json
import re
import secrets
from dataclasses import dataclass, field

from ._attempt import ORIGIN, Request, ids_in, origin_of
from ._errors import Error, failure

WINDOW = 1024  # the servers can compare a retry with so many of a session's latest values
TEXT = re.compile(rf"([1-9][0-9]{{0,19}}):([1-9][0-9]{{0,14}})@({ORIGIN})")

START_OVER = "stop the producer, read the list to learn which values it has, and send the others in a new session"
REMEDIES = {
    "conflict": f"send the same values in the same order as before, with the latest text; or {START_OVER}",
    "other_cluster": f"check the addresses; after a restore, {START_OVER}",
    "out_of_turn": f"the session's text was altered; {START_OVER}",
    "session_expired": START_OVER,
}


@dataclass
class Session:
    nonce: str = field(default_factory=lambda: secrets.token_hex(16))
    id: int | None = None  # None until it is open
    seq: int = 1  # the number of the next value
    saved: bool = False  # the caller keeps it as a text
    ids: dict[str, str] = field(default_factory=dict)  # of the cluster in that text, by header

    @staticmethod
    def parse(text: object) -> Session:
        parts = TEXT.fullmatch(text.strip()) if isinstance(text, str) else None
        if not parts:
            raise ValueError("session must be the whole text from open_session or append_in: SESSION:NEXT@CLUSTER.FOUNDING")
        return Session(id=int(parts[1]), seq=int(parts[2]), saved=True, ids=ids_in(parts[3]))

    def text(self) -> str:
        if not (origin := origin_of(self.ids)):
            raise failure("bad_answer", "the response names no cluster; a proxy must pass on Paxos-Cluster", "not_done")
        return f"{self.id}:{self.seq}@{origin}"

    def opening(self) -> Request:
        return Request("/v1/sessions", json.dumps({"nonce": self.nonce}).encode())

    def explain(self, error: Error, first: int) -> Error:
        """Returns the error of a call in a saved session, whose first value had that number."""
        remedy = REMEDIES.get(error.code)
        if error.code in ("forgotten", "trimmed"):
            remedy = (
                "the retry cannot be compared: if this is the latest text and no sent value has changed, "
                f"mark the first {self.seq - first} as sent and continue with {self.text()}; otherwise see docs/servers/clients.md"
            )
        # A server's own remedy, after the semicolon, is for callers that number their values.
        message = f"{error.message.partition(';')[0]}; {remedy}" if remedy else error.message
        return failure(error.code, message, "unknown")  # an earlier process may have sent the values
