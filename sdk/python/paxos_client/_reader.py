"""Reads and watches: each entry once and in order, across any number of attempts."""

from __future__ import annotations

import json
import math
import os
import re
import threading
from collections import deque
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any, Literal

from ._attempt import ORIGIN, Attempt, Request, ids_in, origin_of
from ._connection import Wait
from ._errors import Error, with_outcome
from ._http import Response
from ._io import IO
from ._retry import Retry
from ._servers import Servers

KEEP_ALIVE = 2  # an idle watch gets a comment this often, in seconds
CURSOR = re.compile(rf"(-1|[0-9]{{1,19}})@({ORIGIN}|)")


@dataclass(frozen=True)
class Entry:
    """A value of the list. The text is its JSON, with every digit of every number.

    The cursor names the entry and its cluster. Save it, and pass it as `after` to continue in another process.
    """

    index: int
    text: str
    cursor: str = field(default="", compare=False, repr=False)

    @cached_property
    def value(self) -> Any:
        return json.loads(self.text)


@dataclass
class Position:
    """The next entry that a reader must get from a server."""

    index: int | Literal["first", "end"]  # a word until a server has named the index
    ids: dict[str, str] = field(default_factory=dict)  # of the cluster in a cursor, by header

    @staticmethod
    def after(cursor: object) -> Position:
        parts = CURSOR.fullmatch(cursor.strip()) if isinstance(cursor, str) else None
        if not parts:
            raise ValueError(f"after must be the cursor of an entry, or None, not {cursor!r}")
        return Position(int(parts[1]) + 1, ids_in(parts[2]))


class AlreadyWaiting(ValueError):
    def __str__(self) -> str:
        return "another thread or task already waits for the next entry; give each its own watch"


def check_answers(response: Response, start: int, media_type: str = "") -> None:
    """Raises unless a response has the first index and the format that the query named."""
    begins = int(response.headers.get("paxos-from", start))  # a proxy may drop the header
    if begins != start or not response.headers.get("content-type", "").startswith(media_type):
        raise ValueError("the response does not match the request; a proxy must pass on the query string")


class Stream:
    """The complete lines of a response."""

    def __init__(self, response: Response, wait: Wait, *, events: bool) -> None:
        self.events = events  # the lines are server-sent events, not values
        self._response = response
        self._wait = replace(wait, silence=wait.silence + KEEP_ALIVE) if events else wait
        self._begun = bytearray()

    async def lines(self) -> list[str]:
        """Returns the next lines without their ends, and none at the end of the response."""
        while part := await self._response.read(self._wait):
            self._begun += part
            if b"\n" in part:
                complete, _, self._begun = self._begun.rpartition(b"\n")
                return complete.decode().split("\n")
        return []


class Reader:
    """Invariant: the entries before the position were returned or are ready. So an attempt can end at any wait."""

    def __init__(
        self, servers: Servers, io: IO, position: Position, timeout: float, *, follow: bool, limit: int | None = None
    ) -> None:
        self._servers = servers
        self._io = io
        self._position = position
        self._follow = follow
        self._left = limit  # the entries that a read must still get; None: all
        self._retry = Retry(servers, "GET", timeout)
        self._ready: deque[Entry] = deque()
        self._attempt: Attempt | None = None
        self._stream: Stream | None = None  # of the attempt
        self._closed = False
        self._turn = threading.Lock()  # held while the attempt is in use

    def has_entry(self) -> bool:
        """Reports whether next returns without a wait."""
        return bool(self._ready)

    async def next(self) -> Entry | None:
        """Returns the next entry, or None at the end. After a cancellation, it can be called again."""
        if not self._turn.acquire(blocking=False):
            if self._closed:
                return None
            raise AlreadyWaiting
        try:
            if not self._ready:
                await self._refill()
            if self._closed:
                return None
            self._servers.check_open()
            return self._ready.popleft()
        except BaseException as error:
            self._end_attempt()
            if isinstance(error, Error):
                self._closed = True
            raise
        finally:
            self._turn.release()
            if self._closed:
                self.close()

    def close(self) -> None:
        """Ends the reader, also while another thread or task waits in next."""
        self._closed = True
        if self._turn.acquire(blocking=False):
            self._end_attempt()
            self._turn.release()
        elif attempt := self._attempt:
            attempt.interrupt()

    def __del__(self) -> None:
        self._end_attempt()  # a loop was left with break

    def _end_attempt(self) -> None:
        attempt = self._attempt
        self._stream = None
        self._attempt = None
        if attempt:
            attempt.close()

    async def _refill(self) -> None:
        """Waits until an entry is ready, or the reader is closed."""
        self._retry.restart()  # the caller's turn may have taken any time
        if self._attempt and self._attempt.connection and self._attempt.connection.pid != os.getpid():
            self._end_attempt()  # the caller has forked, and the connection is its parent's
        while not self._ready:
            if not self._attempt:
                wait = Wait(self._io, self._retry.silence(self._retry.timeout), deadline=math.inf)
                self._attempt = Attempt(self._servers, wait)
            if self._closed:  # checked once there is an attempt, which a later close interrupts
                return
            try:
                with self._attempt.translating_errors():
                    await self._advance(self._attempt)
            except Error as error:
                if self._stream and self._stream.events:
                    self._retry.excuse()
                self._end_attempt()
                if self._ready or self._closed:
                    return
                self._servers.check_open()
                if not (self._retry.may_help(error) and await self._retry.pause(self._io)):
                    raise with_outcome(error, "not_done") from None

    async def _advance(self, attempt: Attempt) -> None:
        if not self._stream:
            self._stream = await self._open(attempt)
        elif lines := await self._stream.lines():
            self._take(lines, self._stream.events)
        elif self._stream.events:
            raise ConnectionError("the server ended the watch")
        elif self._left:
            raise ConnectionError("the response ended early")
        else:
            self._end_attempt()
            if not self._follow:
                self._closed = True

    async def _open(self, attempt: Attempt) -> Stream:
        position = self._position
        if self._follow and isinstance(position.index, int):
            response = await attempt.send(Request(f"/v1/watch?from={position.index}", ids=position.ids))
            check_answers(response, position.index)
            return Stream(response, attempt.wait, events=True)

        # A watch begins with a read to learn its index, even on an empty list, before a policy can move it.
        if position.index == "end":
            self._left = 0
        start = f"&from={position.index}" if isinstance(position.index, int) else ""
        limit = "" if self._left is None else f"&limit={self._left}"
        response = await attempt.send(Request(f"/v1/list?format=ndjson{start}{limit}", ids=position.ids))
        length = int(response.headers["paxos-length"])
        first = int(response.headers.get("paxos-first", 0))  # a proxy may drop the header
        check_answers(response, position.index if isinstance(position.index, int) else first, "application/x-ndjson")
        if not isinstance(position.index, int):
            position.index = first if position.index == "first" else length
        available = max(length - position.index, 0)
        self._left = available if self._left is None else min(self._left, available)
        return Stream(response, attempt.wait, events=False)

    def _take(self, lines: list[str], events: bool) -> None:
        origin = origin_of({**self._position.ids, **self._servers.ids})
        for line in lines:
            if not events:
                if not self._left:
                    raise ValueError("more values than announced")
                self._left -= 1
                self._add(line, origin)
            elif line.startswith("data: "):
                self._add(line.removeprefix("data: "), origin)
            elif line.startswith(":"):  # a sign of life
                self._retry.restart()
            elif line.startswith("id: ") and line != f"id: {self._position.index}":
                raise ValueError(f"{line} in place of {self._position.index}")

    def _add(self, text: str, origin: str) -> None:
        index = self._position.index
        assert isinstance(index, int)
        self._ready.append(Entry(index, text, f"{index}@{origin}"))
        self._position.index = index + 1
